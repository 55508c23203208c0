// Control and direction characters change how the text around them is displayed, or are invisible.

// Joiners are ordinary after a letter of a joining script or an emoji.
const hidden = /(?![\t\n\u200c\u200d])[\p{Cc}\p{Cf}\u2028\u2029]|(?<!\P{ASCII})[\u200c\u200d]/gu;
/** The maximum number of marker elements in one string. Further markers are plain text. */
const maxMarkers = 500;

/** @param {string} text */
export const hasHidden = (text) => text.search(hidden) >= 0;

/** @param {string} character */
const name = (character) =>
    `U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`;

/**
 * Returns the text with each hidden character replaced by `replace`, or else by its code point.
 * @param {string} text
 * @param {(character: string) => string} [replace]
 */
export const spelled = (text, replace = (character) => `<${name(character)}>`) =>
    text.replace(hidden, replace);

/**
 * Returns JSON with its hidden characters escaped, which does not change its meaning.
 * @param {string} json without carriage returns between its tokens
 */
export const escaped = (json) =>
    spelled(json, (character) =>
        character
            .split('')
            .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
            .join(''),
    );

/**
 * Returns the text as nodes, with a marker in place of each hidden character.
 * @param {string} text
 * @returns {(string | Node)[]}
 */
export function visible(text) {
    const nodes = [];
    let position = 0;
    for (const match of text.matchAll(hidden)) {
        if (nodes.length >= 2 * maxMarkers) break;
        const marker = document.createElement('span');
        marker.className = 'control';
        marker.textContent = name(match[0]);
        nodes.push(text.slice(position, match.index), marker);
        position = (match.index ?? 0) + match[0].length;
    }
    return [...nodes, spelled(text.slice(position))];
}
