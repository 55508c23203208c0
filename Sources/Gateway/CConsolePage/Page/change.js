import { h, fill, button, copyButton, failure, notify } from './dom.js';
import { isReadOnly } from './api.js';

let lastID = 0;

/**
 * A button that starts a change. A read-only console disables it.
 * @param {string} text
 * @param {() => unknown} onclick
 * @param {Record<string, unknown>} [properties]
 */
export const changeButton = (text, onclick, properties) =>
    button(text, onclick, {
        ...properties,
        ...(isReadOnly && { disabled: true, title: 'This console is read-only' }),
    });

/**
 * A button that opens a change with a preview. A read-only console offers only the preview.
 * @param {string} text
 * @param {string} previewText
 * @param {() => unknown} onclick
 * @param {Record<string, unknown>} [properties]
 */
export const previewButton = (text, previewText, onclick, properties) =>
    isReadOnly ? button(previewText, onclick) : button(text, onclick, properties);

/**
 * A dialog that changes something, with the command that does the same.
 *
 * - `fields`: what is asked for; any event in it brings the command up to date.
 * - `command()` gives the command's text, or null where there is none.
 * - `submit()` does it; what it throws is shown, and the dialog stays.
 * - `done`: what is said when it was done. `then(result)` is called after it.
 * - `isWide`: for a dialog with an editor or a long form.
 *
 * @param {Record<string, any>} options
 */
export function change(options) {
    const { title, fields = [], command, submit, action, done, then, isDangerous, isWide } = options;
    const id = `dialog-${++lastID}`;
    const text = h('code', { tabindex: 0, 'aria-label': 'Command' });
    const line = h(
        'div',
        { class: 'command' },
        h('p', { class: 'hint' }, 'Equivalent command'),
        h(
            'div',
            null,
            text,
            copyButton(() => text.textContent),
        ),
    );
    const problem = h('div');
    const confirm = h('button', { class: isDangerous ? 'primary danger' : 'primary' }, action);
    const form = h(
        'form',
        { method: 'dialog', onsubmit: send, oninput: update, onchange: update },
        h('h2', { id }, title),
        fields,
        line,
        problem,
        isReadOnly &&
            h('p', { class: 'hint' }, 'This console is read-only, so it cannot apply the change.'),
        h(
            'div',
            { class: 'actions' },
            button('Cancel', () => dialog.close()),
            !isReadOnly && confirm,
        ),
    );
    const dialog = h(
        'dialog',
        { 'aria-labelledby': id, class: isWide && 'large', onclose: () => dialog.remove() },
        form,
    );

    function update() {
        const known = command?.();
        line.hidden = !known;
        // A line ends between words, not at their hyphens.
        fill(
            text,
            (known ?? '')
                .split(/([ \n])/)
                .map((word) => (word.trim() ? h('span', null, word) : word)),
        );
    }

    async function send(event) {
        event.preventDefault();
        if (confirm.disabled || isReadOnly) return;
        confirm.disabled = true;
        fill(problem);
        try {
            const result = await submit();
            dialog.close();
            if (done) notify(typeof done === 'function' ? done(result) : done);
            then?.(result);
        } catch (error) {
            fill(problem, failure(error));
            if (!form.querySelector('[aria-invalid=true]')) problem.scrollIntoView({ block: 'nearest' });
        } finally {
            confirm.disabled = false;
        }
    }

    update();
    document.body.append(dialog);
    dialog.showModal();
    return { dialog, update, confirm };
}
