// The charts of throughput and lag, for the cluster, a topic or a group.

import { h, fill, failure } from './dom.js';
import { get } from './api.js';
import { chart } from './chart.js';
import { bytes, count, duration, rate } from './format.js';

/** @type {Intl.NumberFormatOptions & {notation: string}} */
const options = { notation: 'compact', maximumFractionDigits: 1 };
const compact = new Intl.NumberFormat('en', options).format;

/**
 * @param {import('./layout.js').Page} page
 * @param {{topic?: string, group?: string}} scope
 */
export function traffic(page, scope) {
    const isGroup = scope.group !== undefined;
    const records = chart(
        'Records',
        isGroup ? ['consumed'] : ['written', 'consumed'],
        rate,
        compact,
    );
    const volume = chart('Bytes', ['written'], (value) => `${bytes(value)}/s`, bytes);
    const lag = chart('Consumer lag', ['records'], count, compact);
    const note = h('p', { class: 'hint' }, '\u00a0');
    const problem = h('div', { hidden: true });

    async function refresh() {
        try {
            const history = await get(['history'], scope, page.signal);
            const { times } = history;
            const missing = 'The cluster did not report these figures.';
            records.draw(times, [...(isGroup ? [] : [history.records]), history.consumed], missing);
            volume.draw(times, [history.bytes], 'Requires Describe on the cluster.');
            lag.draw(times, [history.lag], missing);
            problem.hidden = true;
            fill(
                note,
                `Sampled every ${duration(history.interval)} and kept for an hour. `,
                'Consumed records are counted when a group commits them.',
            );
        } catch (error) {
            if (page.signal.aborted) return;
            fill(problem, failure(error)).hidden = false;
        }
    }

    page.every(2500, refresh);
    refresh();
    const charts = [records, ...(isGroup ? [] : [volume]), lag].map(({ element }) => element);
    return h('div', { class: 'listing' }, problem, h('div', { class: 'charts' }, charts), note);
}
