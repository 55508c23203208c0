// The findings of `martlet doctor`, with their remedies.

import { h, fill, button, copyButton, failure, sentence } from './dom.js';
import { get } from './api.js';
import { command } from './commands.js';
import { icon } from './layout.js';
import { at } from './router.js';
import { count, counted, time } from './format.js';

/**
 * @typedef {object} Finding
 * @property {string} check
 * @property {'warning' | 'critical'} severity
 * @property {string} manual the path of the section with the procedure
 * @property {string} subject such as `topic orders`
 * @property {string} cause
 * @property {string} effect
 * @property {string} remedy
 * @property {string | null} command
 *
 * @typedef {object} Report
 * @property {string} headline
 * @property {number} total
 * @property {number} time
 * @property {Finding[]} findings at most 20 for each check
 * @property {string[]} notes information that is not a problem
 * @property {{checks: string[], subject: string, reason: string}[]} notChecked
 */

/** The findings that are shown before the user asks for all. */
const shown = 4;

/** @param {string} subject */
function link(subject) {
    const [, kind, name] = /^(topic|group|broker|connector) (.+)$/s.exec(subject) ?? [];
    return kind ? h('a', { href: at(`${kind}s`, name) }, subject) : subject;
}

/** @param {Finding} finding */
function item(finding) {
    const code = h('code', { tabindex: 0 }, finding.command);
    const badge = `badge ${finding.severity === 'critical' ? 'bad' : 'warn'}`;
    return h(
        'li',
        { class: finding.severity },
        h('h3', null, link(finding.subject), h('span', { class: badge }, finding.check)),
        h('p', null, sentence(finding.cause)),
        h(
            'dl',
            null,
            h('dt', null, 'Effect'),
            h('dd', null, sentence(finding.effect)),
            h('dt', null, 'Remedy'),
            h('dd', null, sentence(finding.remedy.replace(/:$/, ''))),
            h('dt', null, 'Manual'),
            h('dd', null, finding.manual),
        ),
        finding.command &&
            h('div', { class: 'command' }, h('div', null, code, copyButton(finding.command))),
    );
}

/** @param {Report} report */
function content({ total, findings: all, notChecked, notes }) {
    const rank = (/** @type {Finding} */ one) => Number(one.severity === 'critical');
    const findings = [...all].sort((a, b) => rank(b) - rank(a));
    const list = h('ul', { class: 'findings' }, findings.slice(0, shown).map(item));
    const more = button(`Show ${count(findings.length - shown)} more`, () => {
        list.append(...findings.slice(shown).map(item));
        more.remove();
    });
    const skipped = notChecked.map(({ checks, subject, reason }) =>
        h('li', null, `${checks.join(', ')}${subject && ` of ${subject}`}: ${reason}`),
    );
    const summary = h('summary', null, 'Some checks could not run');
    const nothing = notChecked.length
        ? h('p', { class: 'verdict unknown' }, icon('unknown'), 'No check that ran has failed.')
        : h('p', { class: 'verdict good' }, icon('good'), 'All checks passed.');
    return [
        total ? list : nothing,
        notes.map((text) => h('p', { class: 'hint' }, text)),
        findings.length > shown && h('div', null, more),
        total > findings.length &&
            h(
                'p',
                { class: 'hint' },
                'To list all: ',
                h('code', null, command('doctor', '--json')),
            ),
        skipped.length > 0 && h('details', { class: 'help' }, summary, h('ul', null, skipped)),
    ];
}

/**
 * Returns the panel, and a function that reloads it if it does not match the page's headline.
 * @param {import('./layout.js').Page} page
 */
export function findings(page) {
    const status = h('span', { class: 'hint', role: 'status' });
    const body = h('div', { class: 'listing' });
    const again = button('Check again', () => check(true), { class: 'quiet' });
    /** The headline for which the panel was last loaded. */
    let loaded = '';

    /** @param {boolean} isFresh */
    async function check(isFresh) {
        again.disabled = true;
        fill(status, 'Checking… This takes a few seconds if a trend has to be measured.');
        try {
            /** @type {Report} */
            const report = await get(['findings'], { fresh: isFresh || '' }, page.signal);
            fill(
                status,
                `${counted(report.total, 'finding')} at ${time(report.time).slice(11, 19)}`,
            );
            loaded = report.headline;
            fill(body, content(report));
        } catch (error) {
            fill(status);
            if (!page.signal.aborted) fill(body, failure(error));
        }
        again.disabled = false;
    }

    /** @param {string} headline */
    function follow(headline) {
        if (again.disabled || headline === loaded) return;
        loaded = headline;
        check(false);
    }

    check(false);
    const title = h('div', { class: 'tools' }, h('h2', null, 'Health checks'), status);
    const element = h(
        'section',
        { class: 'panel', 'aria-label': 'Health checks' },
        h('div', { class: 'head' }, title, again),
        body,
    );
    return { element, follow };
}
