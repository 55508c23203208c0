// The dialog that creates or changes a connector. Its fields come from the worker's validation of
// the config, which runs again as the user types.

import { h, fill, button, field, prose, select, sentence } from './dom.js';
import { get, post } from './api.js';
import { change } from './change.js';
import { connectCommand } from './commands.js';
import { whileTyping } from './layout.js';
import { parse } from './topics.js';
import { counted } from './format.js';

/**
 * @typedef {Record<string, string>} Config
 * @typedef {object} Entry
 * @property {{type: string, required: boolean, importance: string, group: string | null,
 *     default_value: string | null, documentation: string} | null} definition
 * @property {{name: string, errors: string[], recommended_values: string[], visible: boolean}} value
 */

const classKey = 'connector.class';
/** The value with which the worker redacts a secret. It does not connect with such a config. */
const hidden = '[hidden]';
/** A key that is always redacted in a draft, whose secrets may also be in a URL or unknown keys. */
const draftKey = 'martlet.console.draft';

/** @param {Config} config */
const asText = (config) =>
    Object.values(config).some((value) => /\n|^\s|\s$/.test(value))
        ? JSON.stringify(config, null, 2)
        : Object.entries(config)
              .map(([key, value]) => `${key}=${value}`)
              .join('\n');

/**
 * Parses properties, or the JSON that Connect's REST API takes.
 * @param {string} text
 * @returns {Config}
 */
function fromText(text) {
    if (!text.trim().startsWith('{')) return parse(text);
    const body = JSON.parse(text);
    const all = typeof body.config === 'object' ? { name: body.name ?? '', ...body.config } : body;
    return Object.fromEntries(Object.entries(all).map(([key, value]) => [key, String(value)]));
}

/**
 * @param {Entry} entry
 * @param {string} value
 */
function control({ definition, value: { recommended_values: recommended } }, value) {
    const fallback = definition?.default_value ?? '';
    const choices = definition?.type === 'BOOLEAN' ? ['true', 'false'] : recommended;
    if (choices.length && definition?.type !== 'LIST' && (!value || choices.includes(value))) {
        return select(
            [
                ['', fallback ? `Default (${fallback})` : 'Default'],
                ...choices.map((one) => [one, one]),
            ],
            value,
        );
    }
    if (value.includes('\n')) return h('textarea', { value, rows: 4, spellcheck: 'false' });
    const type = definition?.type === 'PASSWORD' ? 'password' : 'text';
    return h('input', {
        type,
        value,
        placeholder: fallback,
        spellcheck: 'false',
        autocomplete: 'off',
    });
}

/**
 * The fields of one connector class. They edit `config` in place.
 * @param {Config} config
 * @param {boolean} isNew
 */
function form(config, isNew) {
    const main = h('div', { class: 'settings' });
    const others = h('div', { class: 'listing' });
    /** @type {Map<string, HTMLElement>} */
    const groups = new Map();
    /** @type {Map<string, {element: HTMLElement, input: HTMLElement, errors: HTMLElement}>} */
    const rows = new Map();
    /** The keys whose errors are shown although they have no value. */
    const touched = new Set();

    /** @param {string} name */
    function group(name) {
        const list = groups.get(name) ?? h('div', { class: 'settings' });
        if (!groups.has(name))
            others.append(
                h('details', { class: 'help' }, h('summary', null, `${name} settings`), list),
            );
        groups.set(name, list);
        return list;
    }

    /** @param {Entry} entry */
    function add(entry) {
        const {
            definition,
            value: { name, errors: found },
        } = entry;
        const input = control(entry, config[name] ?? '');
        input.addEventListener('input', () => {
            touched.add(name);
            if (input.value) config[name] = input.value;
            else delete config[name];
        });
        const element = field(name, input, prose(definition?.documentation));
        const errors = h('p', { class: 'hint invalid', id: `${input.id}-errors` });
        input.after(errors);
        input.setAttribute('aria-describedby', `${errors.id} ${input.id}-hint`);
        input.readOnly = name === 'name' && !isNew;
        element.classList.toggle('required', Boolean(definition?.required));
        const isMain =
            definition?.required ||
            definition?.importance === 'HIGH' ||
            found.length ||
            name in config;
        (isMain ? main : group(definition?.group ?? 'Connector')).append(element);
        rows.set(name, { element, input, errors });
    }

    /**
     * @param {Entry[]} entries
     * @param {boolean} showsAll whether to show the errors of keys that the user has not reached
     */
    function update(entries, showsAll) {
        const listed = new Map(entries.map((entry) => [entry.value.name, entry]));
        for (const name of Object.keys(config).filter((key) => !listed.has(key))) {
            listed.set(name, {
                definition: null,
                value: { name, errors: [], recommended_values: [], visible: true },
            });
        }
        for (const [name, entry] of listed) if (!rows.has(name) && name !== classKey) add(entry);
        for (const [name, { element, input, errors }] of rows) {
            const value = listed.get(name)?.value;
            if (showsAll) touched.add(name);
            const shown = touched.has(name) || name in config ? (value?.errors ?? []) : [];
            element.hidden = !value?.visible && document.activeElement !== input;
            input.setAttribute('aria-invalid', String(shown.length > 0));
            fill(errors, shown.map(sentence).join(' '));
            if (shown.length) element.closest('details')?.setAttribute('open', '');
        }
    }

    return { element: h('div', { class: 'listing' }, main, others), update };
}

/**
 * @param {Config | null} existing null for a new connector
 * @param {(name: string) => void} then
 */
export async function configure(existing, then) {
    /** @type {{rows: {class: string, type: string}[]}} */
    const { rows: plugins } = await get(['connector-plugins']);
    let config = { ...existing };
    let fields = form(config, !existing);
    const plugin = select([], '', { autofocus: true, oninput: choose });
    const text = h('textarea', { rows: 14, spellcheck: 'false' });
    const textField = field(
        'Configuration',
        text,
        'One key=value per line, or the JSON of Connect’s REST API.',
    );
    const formPart = h('div', { class: 'listing' });
    const status = h('p', { class: 'hint', role: 'status' });
    const mode = button('Edit as text', toggle, { class: 'quiet' });
    /** The keys whose values the command does not show. */
    const secrets = new Set();
    const masked = () =>
        Object.fromEntries(
            Object.entries(config).map(([key, value]) => [
                key,
                secrets.has(key) && value !== hidden ? 'SECRET' : value,
            ]),
        );
    const name = () => existing?.name ?? config.name ?? 'NAME';

    /**
     * @param {boolean} [isFinal] whether the worker may connect to the external system. While the
     *     user types, the address may be that of another host, which must receive no credentials.
     * @returns {Promise<Entry[]>}
     */
    async function validate(isFinal = false) {
        if (!textField.hidden) config = fromText(text.value);
        if (!config[classKey]) throw new Error('choose a connector class');
        const sent = { ...config };
        if (!isFinal) {
            for (const key of Object.keys(sent))
                if (secrets.has(key) || /password$/i.test(key)) sent[key] = hidden;
            sent[draftKey] = hidden;
        }
        /** @type {{configs: Entry[]}} */
        const { configs } = await post(['connector-plugins', config[classKey], 'validate'], {
            config: sent,
        });
        return configs.filter(({ value }) => value.name !== draftKey);
    }

    /** @type {(entries: Entry[], showsAll?: boolean) => Entry[]} */
    function show(entries, showsAll = false) {
        for (const { definition, value } of entries)
            if (definition?.type === 'PASSWORD') secrets.add(value.name);
        const invalid = entries.filter(({ value }) => value.errors.length);
        const names = invalid.map(({ value }) =>
            textField.hidden ? value.name : sentence(value.errors[0]),
        );
        if (textField.hidden) fields.update(entries, showsAll);
        status.className = invalid.length ? 'hint warn' : 'hint good';
        fill(
            status,
            invalid.length
                ? `Missing or invalid: ${names.join(textField.hidden ? ', ' : ' ')}`
                : 'The configuration is valid.',
        );
        update();
        return invalid;
    }

    const check = whileTyping(validate, show, (error) =>
        fill(status, sentence(error.message)).setAttribute('class', 'hint'),
    );

    function drawForm() {
        const current = config[classKey] ?? '';
        const choices = plugins
            .map((one) => {
                const parts = one.class.split('.');
                const simple = parts[parts.length - 1];
                const isShared = plugins.some((p) => p !== one && p.class.endsWith(`.${simple}`));
                return [one.class, `${simple} (${isShared ? `${parts[1]} ` : ''}${one.type})`];
            })
            .sort((a, b) => a[1].localeCompare(b[1]));
        if (!plugins.some((one) => one.class === current))
            choices.unshift([current, current || 'Choose a class']);
        fill(plugin, [...select(choices, current).children]).value = current;
        fields = form(config, !existing);
        fill(formPart, field('Connector class', plugin), fields.element);
        check(0);
    }

    function choose() {
        config = { ...(config.name && { name: config.name }), [classKey]: plugin.value };
        drawForm();
        plugin.focus();
    }

    function toggle() {
        try {
            if (textField.hidden) text.value = asText(config);
            else config = fromText(text.value);
        } catch (error) {
            fill(status, sentence(/** @type {Error} */ (error).message));
            return;
        }
        [formPart.hidden, textField.hidden] = [textField.hidden, !textField.hidden];
        mode.textContent = textField.hidden ? 'Edit as text' : 'Edit in the form';
        if (textField.hidden) drawForm();
    }

    textField.hidden = true;
    drawForm();
    const { dialog, update } = change({
        title: existing ? `Change ${name()}` : 'Add a connector',
        action: existing ? 'Save' : 'Add',
        isWide: true,
        then: () => then(name()),
        done: () => `${name()} was ${existing ? 'changed' : 'added'}.`,
        fields: [formPart, textField, h('div', { class: 'head' }, status, mode)],
        command: () =>
            config[classKey] &&
            connectCommand('PUT', `/connectors/${encodeURIComponent(name())}/config`, masked()),
        async submit() {
            const invalid = show(await validate(true), true);
            dialog.querySelector('[aria-invalid=true]')?.focus();
            if (invalid.length)
                throw new Error(`correct ${counted(invalid.length, 'setting')} first`);
            return post(existing ? ['connectors', name(), 'config'] : ['connectors'], {
                name: name(),
                config,
            });
        },
    });
    dialog.addEventListener(
        'input',
        (/** @type {Event} */ event) => event.target !== plugin && check(),
    );
}
