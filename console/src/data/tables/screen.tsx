import { useRoute } from '../../router.ts';
import { CreateTable } from './create.tsx';
import { TableList } from './list.tsx';
import { TablePage } from './table.tsx';

/** `#/tables`, `#/tables?create=true` and `#/tables/NAME/TAB`. Any segment could be the name of a table. */
export function TablesScreen() {
  const { path, query } = useRoute();
  const [, name, tab = 'items'] = path;
  if (name !== undefined) return <TablePage key={name} name={name} tab={tab} />;
  return query.has('create') ? <CreateTable /> : <TableList filter={query.get('filter') ?? ''} />;
}
