// The only way in which the console makes elements: whatever comes from the cluster becomes a text
// node or an attribute, never markup.

import { hasHidden, visible } from './visible.js';

/**
 * Makes an element. Properties that begin with `on` are listeners, `true` is an attribute without a
 * value, and what is null or false is left out, among the children too.
 */
export function h(tag, properties, ...children) {
    const element = document.createElement(tag);
    for (const [name, value] of Object.entries(properties ?? {})) {
        if (value === null || value === undefined || value === false) continue;
        if (name.startsWith('on')) element.addEventListener(name.slice(2), value);
        else if (name === 'value') element.value = value;
        else element.setAttribute(name, value === true ? '' : value);
    }
    for (const child of parts(children)) element.append(child);
    return element;
}

function parts(children) {
    return children
        .flat(Infinity)
        .filter((child) => child !== null && child !== undefined && child !== false)
        .flatMap((child) => (typeof child === 'string' && hasHidden(child) ? visible(child) : child));
}

/** Puts other children in the place of an element's own. */
export function fill(element, ...children) {
    element.replaceChildren(...parts(children));
    return element;
}

let lastID = 0;

/** A control with its label, and a hint that belongs to it. */
export function field(label, control, hint) {
    control.id ||= `field-${++lastID}`;
    const note = hint && h('p', { class: 'hint', id: `${control.id}-hint` }, hint);
    if (note) control.setAttribute('aria-describedby', note.id);
    return h('div', { class: 'field' }, h('label', { for: control.id }, label), control, note);
}

export function select(choices, chosen, properties) {
    return h(
        'select',
        properties,
        choices.map(([value, text]) =>
            h('option', { value, selected: String(value) === String(chosen) }, text),
        ),
    );
}

export function button(text, onclick, properties) {
    // A dialog may have to load something before it opens.
    const run = (event) =>
        Promise.resolve(onclick(event)).catch((error) => notify(sentence(error.message)));
    return h('button', { type: 'button', onclick: run, ...properties }, text);
}

/** Text that can be taken along with one click. */
export function copyButton(text, label = 'Copy') {
    const copy = button(
        label,
        async () => {
            const taken = typeof text === 'function' ? text() : text;
            copy.textContent = (await write(taken)) ? 'Copied' : 'Press Ctrl+C';
            setTimeout(() => {
                copy.textContent = label;
            }, 1500);
        },
        { class: 'quiet' },
    );
    return copy;
}

async function write(text) {
    // Browsers have a clipboard only for pages by HTTPS or of this machine.
    if (navigator.clipboard) {
        try {
            await navigator.clipboard.writeText(text);
            return true;
        } catch {
            /* It was not allowed: the older way may be. */
        }
    }
    const area = h('textarea', { value: text, 'aria-label': 'Text to copy' });
    (document.querySelector('dialog[open]') ?? document.body).append(area);
    area.select();
    const done = document.execCommand('copy');
    area.remove();
    return done;
}

/** Text with names between backticks, as the documentation of keys has them. */
export const prose = (text) =>
    (text ?? '').split('`').map((part, index) => (index % 2 ? h('code', null, part) : part));

/** What a list or a part of a page shows while, or since, it has nothing to show. */
export const loading = (what) =>
    h('p', { class: 'state', 'aria-busy': 'true' }, `Loading ${what}…`);

export function failure(error, retry) {
    // What the cluster does not have is no fault of anybody's.
    if (error.status === 501) {
        return h(
            'div',
            { class: 'state' },
            h('p', { class: 'title' }, sentence(error.message)),
            error.remedy && h('p', null, prose(error.remedy)),
        );
    }
    return h(
        'div',
        { class: 'state failed', role: 'alert' },
        h('p', null, sentence(error.message)),
        error.remedy && h('p', { class: 'hint' }, error.remedy),
        retry && button('Try again', retry),
    );
}

/** Messages begin with a capital and end with a full stop, as sentences of the page. */
export function sentence(text) {
    // A config key keeps its case.
    const whole = /^\w+\.\w/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1);
    return /[.!?]$/.test(whole) ? whole : `${whole}.`;
}

/** Says what was done, for as long as it takes to read it. */
export function notify(text) {
    const notice = h('p', null, text);
    document.getElementById('notices').append(notice);
    setTimeout(() => notice.remove(), 5000);
}
