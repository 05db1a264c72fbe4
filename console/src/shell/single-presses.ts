/**
 * Lets one gesture start one action, in every screen. An action that is quick has ended before the second click of a double click, and
 * a button of a dialog may have appeared below the pointer by then, so that no button can guard itself. A key that is held down repeats.
 */
export function ignoreRepeatedPresses(): void {
  const ignore = (event: Event) => {
    event.preventDefault();
    event.stopImmediatePropagation();
  };
  const onClick = (event: MouseEvent) => {
    if (event.detail > 1 && event.target instanceof Element && event.target.closest('button'))
      ignore(event);
  };
  const onKey = (event: KeyboardEvent) => {
    if (!event.repeat || event.key !== 'Enter') return;
    const [target] = event.composedPath();
    const isInText =
      target instanceof HTMLTextAreaElement ||
      (target instanceof HTMLElement && target.isContentEditable);
    if (!isInText || event.ctrlKey || event.metaKey) ignore(event);
  };
  addEventListener('click', onClick, { capture: true });
  addEventListener('keydown', onKey, { capture: true });
}
