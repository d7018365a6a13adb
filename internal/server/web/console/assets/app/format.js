export const number = new Intl.NumberFormat('en', { maximumFractionDigits: 1 }).format;

/** @param {number} n @param {string} noun */
export const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? '' : 's'}`;

/** Escapes the characters that are invisible or reorder their neighbors, so that a name cannot pass for another. @param {string} text */
export const visible = text => text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu,
  c => c.split('').map(unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`).join(''));

/** @param {number} n */
export function bytes(n) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(n, 1)) / 10));
  return `${number(n / 1024 ** power)} ${['bytes', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

/** @param {number} seconds */
export function duration(seconds) {
  if (seconds < 120) return `${Math.max(0, Math.round(seconds))} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172800) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86400)} days`;
}

/** The zone of all times in the console. */
export const ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone;

const MINUTE = 60000, DAY = 86400000;

/** The milliseconds by which local time is ahead of UTC. @param {number} time */
export const zoneOffset = time => -new Date(time).getTimezoneOffset() * MINUTE;

/** Formats as local YYYY-MM-DD hh:mm:ss. It adds the offset if the clocks show that time twice. @param {string | number} when */
export function dateTime(when) {
  const time = new Date(when).getTime(), offset = zoneOffset(time);
  const text = new Date(time + offset).toISOString().slice(0, 19).replace('T', ' ');
  const isRepeated = [time - DAY, time + DAY].map(zoneOffset).some(other => other !== offset && zoneOffset(time + offset - other) === other);
  return isRepeated ? `${text}${offset < 0 ? '-' : '+'}${new Date(Math.abs(offset)).toISOString().slice(11, 16)}` : text;
}

/** Converts the times in a sentence of the queue manager, which are in UTC. @param {string} text */
export const withLocalTimes = text => text.replace(/(\d{4}-\d\d-\d\d) (\d\d:\d\d(?::\d\d(?:\.\d+)?)?) UTC/g, (_, day, clock) => {
  const local = dateTime(`${day}T${clock}Z`);
  return local.slice(0, 11 + Math.min(clock.length, 8)) + clock.slice(8) + local.slice(19);
});
