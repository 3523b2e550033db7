/** What one machine's call for one tick has done. Times are on a clock that all machines share. */
export interface TickCall {
  readonly tick: number;
  readonly calledAt: number;
  readonly outcome: 'ran' | 'skipped' | 'threw';
  /** From when until when the work has run, if it has. */
  readonly run?: {readonly from: number; readonly until: number};
}

/** The ticks, by what has become of them. */
export interface TickReport {
  readonly ranOnce: readonly number[];
  readonly ranTwice: readonly number[];
  /** No run, but a call has thrown. */
  readonly reported: readonly number[];
  /** No run, because the work of another tick was running when the tick was due. */
  readonly overlapped: readonly number[];
  readonly lostInSilence: readonly number[];
}

export function reportOn(calls: readonly TickCall[]): TickReport {
  const runs = calls.flatMap(({run}) => run ?? []);
  const isDuringRun = ({calledAt}: TickCall): boolean =>
    runs.some(({from, until}) => from <= calledAt && calledAt <= until);

  function fateOf(tick: number): keyof TickReport {
    const own = calls.filter((call) => call.tick === tick);
    const count = own.filter(({run}) => run !== undefined).length;
    if (count > 0) return count === 1 ? 'ranOnce' : 'ranTwice';
    if (own.some(({outcome}) => outcome === 'threw')) return 'reported';
    return own.some(isDuringRun) ? 'overlapped' : 'lostInSilence';
  }

  const fates = [...new Set(calls.map(({tick}) => tick))].map((tick) => ({
    tick,
    fate: fateOf(tick),
  }));
  const ticksThat = (wanted: keyof TickReport): number[] =>
    fates.filter(({fate}) => fate === wanted).map(({tick}) => tick);
  return {
    ranOnce: ticksThat('ranOnce'),
    ranTwice: ticksThat('ranTwice'),
    reported: ticksThat('reported'),
    overlapped: ticksThat('overlapped'),
    lostInSilence: ticksThat('lostInSilence'),
  };
}
