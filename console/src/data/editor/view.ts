// CodeMirror, in a chunk of its own. It lives in a shadow root, where it styles itself without the style element that the policy forbids.
import { autocompletion, closeBrackets, closeBracketsKeymap } from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { json } from '@codemirror/lang-json';
import { SQLDialect, sql } from '@codemirror/lang-sql';
import {
  bracketMatching,
  HighlightStyle,
  indentOnInput,
  syntaxHighlighting,
} from '@codemirror/language';
import { EditorState, type Extension } from '@codemirror/state';
import { EditorView, keymap, lineNumbers, placeholder } from '@codemirror/view';
import { tags } from '@lezer/highlight';

export interface ViewOptions {
  readonly label: string;
  readonly language: 'json' | 'partiql';
  readonly value: string;
  readonly placeholder?: string;
  readonly autofocus?: boolean;
  /** Names of tables, for completion. */
  names?(): readonly string[];
  onChange(value: string): void;
  /** Ctrl-Enter, or Cmd-Enter. */
  onSubmit(): void;
}

export interface View {
  /** Does nothing if the editor has this text. */
  show(value: string): void;
  destroy(): void;
}

const PARTIQL = SQLDialect.define({
  keywords:
    'select from where and or not in between is missing null true false order by asc desc insert into value update set remove delete returning all modified old new exists',
  builtin: 'begins_with contains attribute_type size list_append set_add set_delete',
  identifierQuotes: '"',
});

const COLORS = HighlightStyle.define([
  { tag: tags.propertyName, color: 'var(--accent)' },
  { tag: tags.string, color: 'var(--good)' },
  { tag: tags.special(tags.string), color: 'var(--accent)' },
  { tag: tags.number, color: 'var(--warning)' },
  { tag: [tags.keyword, tags.bool, tags.null], color: 'var(--violet)' },
  { tag: tags.comment, color: 'var(--text-muted)' },
]);

const THEME = EditorView.theme({
  '&': { height: '100%', fontSize: '0.8125rem' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--font-mono)', lineHeight: '1.6' },
  '.cm-content': { padding: '8px 0', caretColor: 'var(--text)' },
  '.cm-line': { padding: '0 10px' },
  '.cm-gutters': {
    border: 'none',
    backgroundColor: 'var(--surface-muted)',
    color: 'var(--text-muted)',
  },
  '.cm-lineNumbers .cm-gutterElement': { minWidth: '36px', padding: '0 8px' },
  '.cm-placeholder': { color: 'var(--text-muted)' },
  '&.cm-focused .cm-matchingBracket': { backgroundColor: 'var(--hover)' },
  '.cm-tooltip': { border: '1px solid var(--border-strong)', backgroundColor: 'var(--surface)' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': { background: 'var(--accent-solid)' },
});

/** If a browser replaces colored text itself, it tries to keep the color in a style attribute, which violates the policy. */
const OWN_REPLACEMENT = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    if (inputType !== 'insertText' || data === null || view.state.selection.main.empty)
      return false;
    view.dispatch(view.state.replaceSelection(data), {
      userEvent: 'input.type',
      scrollIntoView: true,
    });
    return true;
  },
});

export function createView(
  host: HTMLElement,
  options: ViewOptions & { acceptsInput(): boolean },
): View {
  const root = host.attachShadow({ mode: 'open' });
  let text = options.value;
  const submit = () => {
    options.onSubmit();
    return true;
  };
  const view = new EditorView({
    root,
    parent: root,
    doc: text,
    extensions: [
      options.language === 'json' ? json() : partiql(options),
      [THEME, syntaxHighlighting(COLORS), lineNumbers(), EditorView.lineWrapping],
      [history(), bracketMatching(), closeBrackets(), indentOnInput(), OWN_REPLACEMENT],
      options.placeholder ? placeholder(options.placeholder) : [],
      keymap.of([{ key: 'Mod-Enter', run: submit }]),
      keymap.of([...closeBracketsKeymap, ...defaultKeymap, ...historyKeymap]),
      EditorState.changeFilter.of(options.acceptsInput),
      EditorView.contentAttributes.of({ 'aria-label': options.label, tabindex: '0' }),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (!docChanged) return;
        text = state.doc.toString();
        options.onChange(text);
      }),
    ],
  });
  if (options.autofocus) view.focus();
  return {
    show(insert) {
      // The document may be shorter than the text that it was made from, since it has no carriage returns.
      const changes = { from: 0, to: view.state.doc.length, insert };
      if (insert !== text) view.dispatch({ changes, filter: false });
    },
    destroy: () => view.destroy(),
  };
}

function partiql({ names }: ViewOptions): Extension {
  const tables = PARTIQL.language.data.of({
    autocomplete(context: { matchBefore(pattern: RegExp): { from: number; text: string } | null }) {
      const before = context.matchBefore(/\b(?:from|into|update)\s+"[\w.-]*/i);
      if (!before) return null;
      const from = before.from + before.text.indexOf('"') + 1;
      return {
        from,
        options: (names?.() ?? []).map((label) => ({ label })),
        validFor: /^[\w.-]*$/,
      };
    },
  });
  return [
    sql({ dialect: PARTIQL, upperCaseKeywords: true }),
    tables,
    autocompletion({ icons: false }),
  ];
}
