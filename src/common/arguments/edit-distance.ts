/** Returns how many characters must be added, removed or replaced to turn one text into another. */
export function editDistance(from: string, to: string): number {
  // The distances from the part of `from` that has been read to each beginning of `to`.
  let distances = Array.from({length: to.length + 1}, (_, length) => length);
  for (let read = 0; read < from.length; read += 1) {
    const next = [read + 1];
    for (let at = 0; at < to.length; at += 1) {
      const byAdding = (next[at] ?? 0) + 1;
      const byRemoving = (distances[at + 1] ?? 0) + 1;
      const byReplacing = (distances[at] ?? 0) + (from[read] === to[at] ? 0 : 1);
      next.push(Math.min(byAdding, byRemoving, byReplacing));
    }
    distances = next;
  }
  return distances[to.length] ?? 0;
}
