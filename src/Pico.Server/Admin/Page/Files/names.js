/**
 * Shortens names to `room` characters and keeps the part in which they differ. Returns a map from each name to its short form.
 * The pods of a Deployment differ at their end, host names at their start.
 */
export function shortNames(names, room) {
  const all = [...new Set(names)];
  const cuts = [
    (name) => `…${name.slice(1 - room).replace(/^[^-]*(?=-)/, "")}`,
    (name) => `${name.slice(0, room - 1)}…`,
    (name) => `…${name.slice(sharedStart(all)).slice(0, room - 2)}…`,
  ];
  const tries = cuts.map((cut) => all.map((name) => (name.length <= room ? name : cut(name))));
  const best = tries.find((short) => new Set(short).size === all.length) ?? tries[0];
  return new Map(all.map((name, i) => [name, best[i]]));
}

function sharedStart([first, ...others]) {
  let length = 0;
  while (length < first.length && others.every((name) => name[length] === first[length]))
    length++;
  return length;
}
