import { useRoute } from '../../router.ts';
import { LazyPage } from '../../ui/index.ts';
import { CreateTable } from './create.tsx';
import { TableList } from './list.tsx';

const loadTablePage = async () => (await import('./table.tsx')).TablePage;

/** `#/tables`, `#/tables?create=true` and `#/tables/NAME/TAB`. Any segment could be the name of a table. */
export function TablesScreen() {
  const { path, query } = useRoute();
  const [, name, tab = 'items'] = path;
  if (name !== undefined)
    return <LazyPage key={name} title={name} load={loadTablePage} props={{ name, tab }} />;
  return query.has('create') ? <CreateTable /> : <TableList filter={query.get('filter') ?? ''} />;
}
