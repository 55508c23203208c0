// A line chart over time. The pointer, or the arrow keys, select the point that the legend shows.

import { h, fill } from './dom.js';
import { svg } from './layout.js';
import { time, unknown } from './format.js';

/** @typedef {(number | null)[]} Values a value for each time; null where it is unknown */

/**
 * Returns the smallest round number that is at least `value` and has a round half.
 * @param {number} value
 */
function ceiling(value) {
    const power = 10 ** Math.floor(Math.log10(Math.max(value, 2)));
    return power * ([1, 2, 4, 6, 8].find((step) => step * power >= Math.max(value, 2)) ?? 10);
}

/**
 * Returns a line and its shaded area for each run of known values.
 * @param {number[]} xs
 * @param {Values} values
 * @param {number} top
 */
function paths(xs, values, top) {
    /** @type {[number, number][][]} */
    const runs = [[]];
    values.forEach((value, index) => {
        if (value === null) runs.push([]);
        else runs[runs.length - 1].push([xs[index], 100 - (100 * value) / top]);
    });
    return runs
        .filter((run) => run.length)
        .flatMap((run) => {
            const [first, last] = [run[0][0], run[run.length - 1][0]];
            // A path of zero length shows a single value as a dot.
            const line = `M${run.join('L')}h0`;
            return [
                svg('path', { class: 'area', d: `${line}L${last},100L${first},100z` }),
                svg('path', { class: 'line', d: line }),
            ];
        });
}

/**
 * @param {string} title
 * @param {string[]} names the name of each line
 * @param {(value: number) => string} format
 * @param {(value: number) => string} short the format of the axis
 */
export function chart(title, names, format, short) {
    /** @type {{times: number[], lines: Values[], xs: number[]}} */
    let data = { times: [], lines: [], xs: [] };
    /** @type {number | null} */
    let chosen = null;
    const legend = h('p', { class: 'legend' });
    const moment = h('span', { class: 'hint' });
    const scale = h('div', { class: 'scale', 'aria-hidden': 'true' });
    const span = h('div', { class: 'span', 'aria-hidden': 'true' });
    const cursor = h('div', { class: 'cursor', hidden: true });
    const drawing = svg('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none' });
    const notice = h('p', { class: 'hint' }, 'Collecting the first samples…');
    const plot = h('div', { class: 'plot', role: 'img', tabindex: 0 }, drawing, cursor, notice);

    /** @param {number | null} index null for the latest point */
    function choose(index) {
        const last = data.times.length - 1;
        chosen = index === null || last < 0 ? null : Math.max(0, Math.min(index, last));
        const texts = names.map((_, line) => {
            const value = data.lines[line]?.[chosen ?? last];
            return typeof value === 'number' ? format(value) : unknown;
        });
        fill(
            legend,
            names.map((name, line) =>
                h('span', { class: `series${line}` }, h('strong', null, texts[line]), ` ${name}`),
            ),
        );
        plot.setAttribute('aria-label', `${title}: ${legend.textContent}`);
        fill(moment, chosen !== null && time(data.times[chosen]).slice(11, 19));
        cursor.hidden = chosen === null;
        if (chosen !== null) cursor.style.left = `${data.xs[chosen]}%`;
    }

    plot.addEventListener('pointermove', (/** @type {PointerEvent} */ event) => {
        const box = plot.getBoundingClientRect();
        const position = (100 * (event.clientX - box.left)) / box.width;
        const distances = data.xs.map((x) => Math.abs(x - position));
        choose(distances.indexOf(Math.min(...distances)));
    });
    plot.addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => {
        const step = Number(event.key === 'ArrowRight') - Number(event.key === 'ArrowLeft');
        if (step) choose((chosen ?? data.times.length - 1) + step);
    });
    for (const name of ['pointerleave', 'blur']) plot.addEventListener(name, () => choose(null));

    /**
     * @param {number[]} times in milliseconds since 1970, ascending
     * @param {Values[]} lines
     * @param {string} missing the reason why no value may be known
     */
    function draw(times, lines, missing) {
        const end = times[times.length - 1] ?? Date.now();
        const start = Math.min(times[0] ?? end, end - 30000);
        const known = /** @type {number[]} */ (lines.flat().filter((value) => value !== null));
        const top = ceiling(Math.max(0, ...known));
        data = { times, lines, xs: times.map((at) => (100 * (at - start)) / (end - start)) };
        fill(
            drawing,
            lines.map((values, line) =>
                svg('g', { class: `series${line}` }, ...paths(data.xs, values, top)),
            ),
        );
        fill(scale, known.length > 0 && [top, top / 2, 0].map((at) => h('span', null, short(at))));
        const length = end - start < 600000 ? 19 : 16;
        fill(
            span,
            [start, end].map((at) => h('span', null, time(at).slice(11, length))),
        );
        notice.hidden = known.length > 0;
        if (times.length) fill(notice, missing);
        choose(chosen);
    }

    choose(null);
    const caption = h('figcaption', null, h('h2', null, title, moment), legend);
    return { element: h('figure', { class: 'chart panel' }, caption, scale, plot, span), draw };
}
