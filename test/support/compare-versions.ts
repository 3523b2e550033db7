/** Orders versions such as `5.9.0`, `5.10.0-rc.1` and `5.10.0`, for `sort`. */
export function compareVersions(one: string, other: string): number {
  const [oneRelease = '', oneCandidate] = one.split(/-(.*)/);
  const [otherRelease = '', otherCandidate] = other.split(/-(.*)/);
  // A release comes after all its candidates.
  const byKind = Number(oneCandidate === undefined) - Number(otherCandidate === undefined);
  return compareTexts(oneRelease, otherRelease) || byKind || compareTexts(one, other);
}

const compareTexts = (one: string, other: string): number =>
  one.localeCompare(other, 'en', {numeric: true});
