// Building blocks that several pages share.

import { h, fill, failure, loading } from './dom.js';

/**
 * What the router passes to a page.
 * @typedef {object} Page
 * @property {AbortSignal} signal aborted when the user leaves the page
 * @property {URLSearchParams} query
 * @property {string} name the topic, group, subject or connector in the URL
 * @property {string} [part] the tab in the URL
 * @property {(text: string) => void} title
 * @property {(...children: unknown[]) => void} show
 * @property {(milliseconds: number, action: () => void) => void} every
 * @property {(values: Record<string, unknown>) => void} setQuery
 * @property {() => void} again
 */

/**
 * Creates an SVG element.
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 * @param {Node[]} children
 */
export function svg(tag, attributes, ...children) {
    const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
    for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, `${value}`);
    element.append(...children);
    return element;
}

/** @type {Record<string, string>} */
const icons = {
    overview: 'M3 12h4l3-8 4 16 3-8h4',
    topics: 'M12 3l9 5-9 5-9-5zM3 12.5l9 5 9-5M3 17l9 5 9-5',
    groups: 'M9 4a3.5 3.5 0 100 7 3.5 3.5 0 000-7M2 20c0-8 14-8 14 0M16 4c4 1 4 6 0 7M19 14c2 1 3 3 3 6',
    schemas: 'M9 4C4 4 9 12 4 12c5 0 0 8 5 8M15 4c5 0 0 8 5 8-5 0 0 8-5 8',
    connectors: 'M9 3v5M15 3v5M6 8h12v3a6 6 0 01-12 0zM12 17v5',
    tables: 'M4 5h16v14H4zM4 10h16M4 14.5h16M10 10v9',
    links: 'M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4',
    brokers: 'M4 4h16v7H4zM4 13h16v7H4zM8 7.5h.01M8 16.5h.01',
    access: 'M12 3l8 3v6c0 5-4 8-8 9-4-1-8-4-8-9V6zM9 12l2 2 4-4',
    good: 'M12 3a9 9 0 100 18 9 9 0 000-18M8 12l3 3 5-6',
    unknown: 'M12 3a9 9 0 100 18 9 9 0 000-18M9.5 9.5a2.5 2.5 0 114 2c-1 .7-1.5 1-1.5 2M12 17h.01',
    bad: 'M12 4l10 17H2zM12 10v5M12 18h.01',
};

/** @param {string} name */
export const icon = (name) =>
    svg(
        'svg',
        { class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': 'true' },
        svg('path', { d: icons[name] }),
    );

/**
 * The content of a list without rows: why it is empty, and what to do first.
 * @param {string} name the icon
 * @param {string} title
 * @param {unknown} advice
 * @param {unknown[]} actions
 */
export const empty = (name, title, advice, ...actions) => [
    icon(name),
    h('p', { class: 'title' }, title),
    h('p', null, advice),
    actions,
];

/**
 * A small table that is loaded whole.
 * @template Row
 * @param {string} name
 * @param {[title: string, cell: (row: Row) => unknown, classes?: string][]} columns
 * @param {Row[]} rows
 */
export function table(name, columns, rows) {
    const heads = columns.map(([title, , classes]) => h('th', { class: classes }, title));
    const lines = rows.map((row) =>
        h(
            'tr',
            null,
            columns.map(([, cell, classes]) => h('td', { class: classes }, cell(row))),
        ),
    );
    return h(
        'table',
        { class: 'plain', 'aria-label': name },
        h('thead', null, h('tr', null, heads)),
        h('tbody', null, lines),
    );
}

/**
 * A part of a page that loads on its own, so that a slow or denied request does not hold up the rest.
 * @param {Page} page
 * @param {string} what
 * @param {number} every the milliseconds between reloads, which are rarer if they are slow
 * @param {() => Promise<unknown>} load returns the content
 * @returns {HTMLElement}
 */
export function section(page, what, every, load) {
    const element = h('div', null, loading(what));
    let [started, due] = [0, 0];
    /** @param {unknown} content */
    function show(content) {
        // Keeping unchanged content keeps the keyboard focus.
        const next = h('div', null, content);
        if (!next.isEqualNode(element)) fill(element, [...next.childNodes]);
        due = started + 10 * (performance.now() - started);
    }
    function refresh() {
        if (performance.now() < due) return;
        [started, due] = [performance.now(), Infinity];
        load().then(show, (error) => page.signal.aborted || show(failure(error)));
    }
    page.every(every, refresh);
    refresh();
    return element;
}

/**
 * Returns a function that runs `request` after a pause in typing, and shows only the latest result.
 * @template Result
 * @param {() => Promise<Result>} request
 * @param {(result: Result) => void} show
 * @param {(error: Error) => void} fail
 */
export function whileTyping(request, show, fail) {
    let turn = 0;
    return (delay = 250) => {
        const mine = ++turn;
        setTimeout(async () => {
            try {
                if (mine !== turn) return;
                const result = await request();
                if (mine === turn) show(result);
            } catch (error) {
                if (mine === turn) fail(/** @type {Error} */ (error));
            }
        }, delay);
    };
}
