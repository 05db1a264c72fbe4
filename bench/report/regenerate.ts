import { TREE } from '../harness/run.ts';
import { publish, readReport } from './publish.ts';

publish(TREE, readReport(TREE));
