const numbers = new Intl.NumberFormat('en');

export const unknown = '–';

export const count = (value) =>
    value === null || value === undefined ? unknown : numbers.format(value);

/** `3 partitions`, `1 partition` */
export const counted = (value, noun) => `${count(value)} ${noun}${value === 1 ? '' : 's'}`;

export function bytes(value) {
    if (value === null || value === undefined) return unknown;
    const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];
    let [size, unit] = [value, 0];
    while (size >= 999.5 && unit < units.length - 1) [size, unit] = [size / 1000, unit + 1];
    return `${unit && size < 9.95 ? size.toFixed(1) : Math.round(size)} ${units[unit]}`;
}

/** The size of a topic or partition, with its size in the remote store if it is tiered. */
export function sizes(row) {
    if (row.remoteBytes === null) return bytes(row.bytes);
    return `${bytes(row.bytes)} local, ${bytes(row.remoteBytes)} remote`;
}

export function rate(value) {
    if (value === null || value === undefined) return unknown;
    return `${value > 0 && value < 9.95 ? value.toFixed(1) : numbers.format(Math.round(value))}/s`;
}

/** Local time to the millisecond, in an order that sorts. */
export function time(milliseconds) {
    if (milliseconds === null || milliseconds === undefined || milliseconds < 0) return unknown;
    const date = new Date(milliseconds);
    if (Number.isNaN(date.getTime())) return String(milliseconds);
    const two = (number) => String(number).padStart(2, '0');
    return (
        `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} ` +
        `${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}` +
        `.${String(date.getMilliseconds()).padStart(3, '0')}`
    );
}

/** How long something takes, by its two largest units. */
export function duration(milliseconds) {
    if (milliseconds === null || milliseconds === undefined) return unknown;
    if (milliseconds < 1000) return `${Math.round(milliseconds)} ms`;
    const units = [
        ['d', 86400],
        ['h', 3600],
        ['min', 60],
        ['s', 1],
    ];
    let seconds = Math.round(milliseconds / 1000);
    const parts = [];
    for (const [name, size] of units) {
        const whole = Math.floor(seconds / size);
        if (whole || parts.length) parts.push(whole && `${whole} ${name}`);
        seconds -= whole * size;
        if (parts.length === 2) break;
    }
    return parts.filter(Boolean).join(' ');
}

// Bytes of records come as { text } or { base64 }, with their number in `size`. Those with a schema
// also have its number, and in `data` what they say as JSON.

export function raw(content) {
    if (content.text !== undefined) return new TextEncoder().encode(content.text);
    return Uint8Array.from(atob(content.base64), (character) => character.charCodeAt(0));
}

/** Sixteen bytes a line: place, bytes, letters. */
export function hex(content) {
    const all = raw(content);
    const lines = [];
    for (let start = 0; start < all.length; start += 16) {
        const line = [...all.subarray(start, start + 16)];
        const codes = line.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
        const letters = line
            .map((byte) => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : '.'))
            .join('');
        lines.push(`${start.toString(16).padStart(6, '0')}  ${codes.padEnd(47)}  ${letters}`);
    }
    return lines.join('\n');
}

/**
 * JSON with a line for each entry; null for text that is no JSON. What stands in the text stays:
 * numbers that JavaScript would round are not read as numbers.
 */
export function json(text) {
    try {
        if (!/^\s*[[{]/.test(text)) return null;
        JSON.parse(text);
    } catch {
        return null;
    }
    let [out, depth] = ['', 0];
    const line = () => `\n${'  '.repeat(Math.min(depth, 100))}`;
    for (const [token] of text.matchAll(
        /"(?:[^"\\]|\\.)*"|[[{]\s*[\]}]|[[\]{},:]|[^\s[\]{},:"]+/g,
    )) {
        if (token === '{' || token === '[') {
            depth += 1;
            out += token + line();
        } else if (token === '}' || token === ']') {
            depth -= 1;
            out += line() + token;
        } else if (token === ',') out += token + line();
        else if (token === ':') out += ': ';
        else out += token.length > 1 && /^[[{]/.test(token) ? token.replace(/\s/g, '') : token;
    }
    return out;
}
