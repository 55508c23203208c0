// Config values in the units that people use. The unit of a key follows from its name.

/** @typedef {[name: string, size: bigint, pattern: RegExp][]} Units largest first */

/** @type {Units} */
const times = [
    ['day', BigInt(86400000), /^(d|days?)$/],
    ['hour', BigInt(3600000), /^(h|hours?)$/],
    ['minute', BigInt(60000), /^(m|min|minutes?)$/],
    ['second', BigInt(1000), /^(s|sec|seconds?)$/],
    ['ms', BigInt(1), /^ms$/],
];
/** @type {Units} */
const sizes = [
    ['TiB', BigInt(2 ** 40), /^tib$/],
    ['GiB', BigInt(2 ** 30), /^gib$/],
    ['MiB', BigInt(2 ** 20), /^mib$/],
    ['KiB', BigInt(2 ** 10), /^kib$/],
    ['byte', BigInt(1), /^(b|bytes?)$/],
];
/** @type {Units} */
const decimalSizes = ['t', 'g', 'm', 'k'].map((letter, index) => [
    letter,
    BigInt(1000 ** (4 - index)),
    new RegExp(`^${letter}b$`),
]);

/**
 * Returns the units of a key and the size of its own unit, or nothing for a key without a unit.
 * @param {string} key
 * @returns {{units: Units, own: bigint, suffix: string} | undefined}
 */
function unitsOf(key) {
    const time = times.find(([name]) => key.endsWith(name === 'ms' ? '.ms' : `.${name}s`));
    if (/bytes\.per\.second$|throttled\.rate$/.test(key))
        return { units: sizes, own: BigInt(1), suffix: '/s' };
    if (time) return { units: times, own: time[1], suffix: '' };
    if (/\.bytes(\.|$)|buffer\.size$|memory\.max$/.test(key))
        return { units: sizes, own: BigInt(1), suffix: '' };
    return undefined;
}

/**
 * Returns a value such as `7 days` or `1 GiB`, or null if the key or the value has no such form.
 * @param {string} key
 * @param {string | null} value
 */
export function inUnits(key, value) {
    if (value === '9223372036854775807') return 'unlimited';
    const kind = unitsOf(key);
    if (!kind || !/^-?\d+$/.test(value ?? '')) return null;
    if (value === '-1' && key.includes('retention')) return 'unlimited';
    const amount = BigInt(value ?? 0) * kind.own;
    const unit = kind.units.find(([, size]) => size <= amount);
    if (!unit) return null;
    const [name, size] = unit;
    const number = Math.round((100 * Number(amount)) / Number(size)) / 100;
    const isExact = (amount * BigInt(100)) % size === BigInt(0);
    const plural = number !== 1 && !/B$|^ms$/.test(name) ? 's' : '';
    return `${isExact ? '' : '≈ '}${number.toLocaleString('en')} ${name}${plural}${kind.suffix}`;
}

/**
 * Returns input such as `7d` or `1.5 GiB` as the number that the key takes. Other input, and an
 * amount that is not a whole number of the key's unit, is returned unchanged.
 * @param {string} key
 * @param {string} text
 */
export function fromUnits(key, text) {
    const kind = unitsOf(key);
    const [, whole, fraction = '', name] =
        /^(\d+)(?:\.(\d+))?\s*([a-z]+)$/.exec(text.trim().toLowerCase()) ?? [];
    if (!kind || !name) return text;
    const unit = [...kind.units, ...(kind.units === sizes ? decimalSizes : [])].find(
        ([, , pattern]) => pattern.test(name),
    );
    if (!unit) return text;
    const [amount, divisor] = [
        BigInt(whole + fraction) * unit[1],
        BigInt(`1${'0'.repeat(fraction.length)}`) * kind.own,
    ];
    return amount % divisor === BigInt(0) ? String(amount / divisor) : text;
}

/**
 * Returns examples of the input that `fromUnits` accepts for a key; empty if it has no unit.
 * @param {string} key
 */
export function unitExamples(key) {
    const kind = unitsOf(key);
    if (!kind) return '';
    return kind.units === times
        ? 'Accepts units, such as 12h or 7d.'
        : 'Accepts units, such as 500 MB or 1 GiB.';
}
