const UNITS = {ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000} as const;

/** One amount with its unit, such as `30min`, in the spellings of systemd, Go and `sleep`. */
const PART =
  /(?<amount>\d+|\d*\.\d+)\s*(?:(?<ms>ms|msecs?|milliseconds?)|(?<s>s|secs?|seconds?)|(?<m>m|mins?|minutes?)|(?<h>h|hrs?|hours?)|(?<d>d|days?))(?![a-z])\s*/giy;

/**
 * Parses a time such as `500ms`, `1.5m` or `1h 30min` to milliseconds. Returns undefined if the
 * text is not a time.
 */
export function parseTime(text: string): number | undefined {
  // For systemd, that is a month.
  if (/\d\s*M\b/.test(text)) return undefined;
  const parts = [...text.trim().matchAll(PART)];
  if (parts.length === 0 || parts.map(([part]) => part).join('') !== text.trim()) return undefined;
  return Math.round(
    parts.reduce((sum, {groups = {}}) => {
      const [, unitMs = Number.NaN] =
        Object.entries(UNITS).find(([name]) => groups[name] !== undefined) ?? [];
      return sum + Number(groups['amount']) * unitMs;
    }, 0),
  );
}

/** Formats a time in at most two units: `640 ms`, `7.2 s`, `3 m 12 s`, `2 h 5 m`, `9 d 1 h`. */
export function timeText(ms: number): string {
  if (ms === Infinity) return 'no end';
  if (ms < UNITS.s) return `${Math.round(ms)} ms`;
  // From 59.95 s, rounding would print "60.0 s".
  if (ms < 59_950) return `${(ms / UNITS.s).toFixed(1)} s`;
  const seconds = Math.round(ms / UNITS.s);
  if (seconds < 3600) return inTwoUnits(seconds, 60, 'm', 's');
  const minutes = Math.round(seconds / 60);
  if (minutes < 24 * 60) return inTwoUnits(minutes, 60, 'h', 'm');
  return inTwoUnits(Math.round(minutes / 60), 24, 'd', 'h');
}

/** Formats `count` small units, of which `size` make one large unit. */
function inTwoUnits(count: number, size: number, large: string, small: string): string {
  const rest = count % size;
  const whole = `${Math.floor(count / size)} ${large}`;
  return rest === 0 ? whole : `${whole} ${rest} ${small}`;
}
