import { expect, it } from "vitest";
import { type CoordinatorMarker, RecentMarkers } from "./recent-markers.js";

const place = { topicId: "3f0a7c52-9d1e-4b68-8a35-c2e4f6071b9d", partition: 0 };
const marker = (decidedAt: number, rest: Partial<CoordinatorMarker> = {}): CoordinatorMarker => ({
  producerId: 16,
  epoch: 0,
  keepsEpoch: true,
  isCommit: true,
  coordinatorEpoch: 3,
  decidedAt,
  ...rest,
});

it("knows a marker that comes late from the next one of the same producer and epoch", () => {
  const markers = new RecentMarkers();
  expect(markers.has(place, marker(10))).toBe(false);
  markers.add(place, marker(10));
  for (const late of [marker(10), marker(9), marker(11, { coordinatorEpoch: 2 })]) {
    expect(markers.has(place, late)).toBe(true);
  }
  // A coordinator that lost the end of its log decides again.
  for (const next of [
    marker(11),
    marker(4, { coordinatorEpoch: 4 }),
    marker(4, { producerId: 32 }),
  ]) {
    expect(markers.has(place, next)).toBe(false);
  }
  expect(markers.has({ ...place, partition: 1 }, marker(4))).toBe(false);
});
