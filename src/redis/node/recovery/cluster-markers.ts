// A Cluster needs a marker on each master, so its markers are numbered. All processes take the
// lowest number that lies on a master.

import {masterMarkerKey} from '../../../protocol/keys.ts';
import type {AdaptedClient} from '../../clients/client.ts';

/** A master that has even one of the 16 384 hash slots is likely to have one of these markers. */
const MAX_MARKERS = 50_000;

function* allMarkers(): Generator<string, undefined> {
  for (let number = 0; number < MAX_MARKERS; number += 1) yield masterMarkerKey(number);
}

/** Yields the markers on the server of a key; none if the client does not know that server. */
export function* markersBeside(key: string, {own}: AdaptedClient): Generator<string, undefined> {
  const serverOf = (each: string): unknown => own?.masterOf?.(each)?.id;
  const server = serverOf(key);
  if (server !== undefined) yield* allMarkers().filter((each) => serverOf(each) === server);
}

/** Returns the first marker of each server that the client knows. */
export function firstMarkersOf({own}: AdaptedClient): readonly string[] {
  const byServer = new Map<unknown, string>();
  for (const marker of allMarkers()) byServer.getOrInsert(own?.masterOf?.(marker)?.id, marker);
  byServer.delete(undefined);
  return [...byServer.values()];
}
