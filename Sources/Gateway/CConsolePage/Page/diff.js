// A line-by-line comparison of two texts.

import { h, button } from './dom.js';
import { counted } from './format.js';

/** @typedef {{sign: '+' | '−' | '', text: string, before?: number, after?: number}} Line */

/** The maximum number of line pairs that are compared. Beyond it, the middle is replaced whole. */
const maxPairs = 16000000;
/** The unchanged lines that are shown around a change. */
const context = 6;

/**
 * Returns the lines of both texts, keeping a longest common subsequence.
 * @param {string[]} old
 * @param {string[]} now
 * @returns {Line[]}
 */
function compare(old, now) {
    const shorter = Math.min(old.length, now.length);
    let [start, end] = [0, 0];
    while (start < shorter && old[start] === now[start]) start += 1;
    while (start + end < shorter && old[old.length - 1 - end] === now[now.length - 1 - end])
        end += 1;
    const [rows, columns] = [old.length - end - start, now.length - end - start];
    const isSmall = rows * columns <= maxPairs;
    const lengths = new Uint16Array(isSmall ? (rows + 1) * (columns + 1) : 0);
    /** @type {(row: number, column: number) => number} */
    const common = (row, column) => lengths[row * (columns + 1) + column] ?? 0;
    for (let row = isSmall ? rows - 1 : -1; row >= 0; row -= 1) {
        for (let column = columns - 1; column >= 0; column -= 1) {
            lengths[row * (columns + 1) + column] =
                old[start + row] === now[start + column]
                    ? common(row + 1, column + 1) + 1
                    : Math.max(common(row + 1, column), common(row, column + 1));
        }
    }
    /** @type {Line[]} */
    const lines = [];
    for (let [before, after] = [0, 0]; before < old.length || after < now.length; ) {
        const [row, column] = [before - start, after - start];
        const isOutside = row < 0 || (row >= rows && column >= columns);
        if (isOutside || (row < rows && column < columns && old[before] === now[after])) {
            lines.push({ sign: '', text: old[before], before: ++before, after: ++after });
        } else if (
            column >= columns ||
            (row < rows && common(row + 1, column) >= common(row, column + 1))
        ) {
            lines.push({ sign: '−', text: old[before], before: ++before });
        } else {
            lines.push({ sign: '+', text: now[after], after: ++after });
        }
    }
    return lines;
}

/**
 * @param {string} old
 * @param {string} now
 * @param {(line: string) => unknown} colour
 */
export function diff(old, now, colour) {
    const lines = compare(old.split('\n'), now.split('\n'));
    /** @param {Line} line */
    const draw = ({ sign, text, before, after }) =>
        h(
            sign ? (sign === '+' ? 'ins' : 'del') : 'div',
            null,
            [before, after, sign].map((mark) => h('span', { class: 'gutter' }, mark)),
            h('span', null, colour(text)),
        );
    /** @type {{isNear: boolean, lines: Line[]}[]} */
    const runs = [];
    lines.forEach((line, index) => {
        const around = lines.slice(Math.max(0, index - context), index + context + 1);
        const isNear = around.some(({ sign }) => sign);
        if (runs[runs.length - 1]?.isNear !== isNear) runs.push({ isNear, lines: [] });
        runs[runs.length - 1].lines.push(line);
    });
    const parts = runs.map((run) => {
        if (run.isNear || run.lines.length < context) return run.lines.map(draw);
        const expand = () => fold.replaceWith(...run.lines.map(draw));
        /** @type {HTMLElement} */
        const fold = button(`Show ${counted(run.lines.length, 'unchanged line')}`, expand, {
            class: 'fold',
        });
        return fold;
    });
    return {
        element: h('div', { class: 'code diff', role: 'group', 'aria-label': 'Changes' }, parts),
        added: lines.filter(({ sign }) => sign === '+').length,
        removed: lines.filter(({ sign }) => sign === '−').length,
    };
}
