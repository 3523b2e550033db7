// Reads the time in an HTTP header such as `Retry-After` or `X-RateLimit-Reset`, which APIs write
// in many ways. The guide to rate limits uses it to follow what an API reports.

/** Returns the wait that a header asks for, at most an hour. */
export function msUntil(header: string | null): number {
  const units = {ms: 1, s: 1000, m: 60_000, h: 3_600_000};
  const unitMs = new Map(Object.entries(units));

  function parse(value: string): number {
    // Seconds, or a timestamp in seconds or milliseconds.
    if (/^-?\d+(\.\d+)?$/.test(value)) {
      const count = Number(value);
      if (count < 1e9) return 1000 * count;
      return (count < 1e12 ? 1000 * count : count) - Date.now();
    }
    // A duration, such as 30s or 6m0s.
    if (/^([\d.]+(ms|s|m|h))+$/.test(value)) {
      let sum = 0;
      for (const [, count, unit] of value.matchAll(/([\d.]+)(\D+)/g)) {
        sum += Number(count) * (unitMs.get(unit ?? '') ?? NaN);
      }
      return sum;
    }
    // A date. Without a time zone, it is in UTC.
    if (!/\d:\d\d/.test(value)) return NaN;
    const hasZone = /(Z|GMT|UTC|[+-]\d\d:?\d\d)$/.test(value);
    const utc = /^\d{4}-/.test(value) ? 'Z' : ' GMT';
    return Date.parse(hasZone ? value : value + utc) - Date.now();
  }

  // `fetch` joins repeated headers with commas, but the comma after a
  // weekday is part of a date.
  const waits = (header ?? '')
    .split(/(?<!(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)[a-z]*),/)
    .map((value) => parse(value.trim()))
    .filter((ms) => !Number.isNaN(ms));
  if (waits.length === 0) return 10_000;
  return Math.min(Math.max(0, ...waits), 3_600_000);
}
