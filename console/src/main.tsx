import './styles/tokens.css';
import './styles/base.css';
import './styles/shell.css';
import './styles/controls.css';
import './styles/surfaces.css';
import './styles/data.css';
import { render } from 'preact';
import { App } from './shell/app.tsx';
import { ignoreRepeatedPresses } from './shell/single-presses.ts';

ignoreRepeatedPresses();
render(<App />, document.getElementById('app') as HTMLElement);
