// Stores the session record that all tabs share. It uses IndexedDB, the only storage that can hold non-extractable
// keys.

const NAME = "conclave";
const TABLE = "session";

/** Becomes false once IndexedDB has failed. From then on this tab keeps its own record in memory. */
export let isShared = true;
let last;

/** Atomically replaces the record with the result of `change`. A result of undefined deletes the record. */
export async function transact(change) {
  if (isShared) {
    try {
      return (last = await transactOnDisk(change));
    } catch {
      isShared = false;
      // Delete the database, so that no outdated record remains. This also fails if storage was never available, which
      // is harmless.
      Promise.resolve().then(() => indexedDB.deleteDatabase(NAME)).catch(() => {});
    }
  }
  return (last = change(last));
}

function transactOnDisk(change) {
  return new Promise((resolve, reject) => {
    const opening = indexedDB.open(NAME);
    opening.onupgradeneeded = () => opening.result.createObjectStore(TABLE);
    opening.onerror = reject;
    opening.onsuccess = () => {
      const transaction = opening.result.transaction(TABLE, "readwrite");
      const table = transaction.objectStore(TABLE);
      transaction.onabort = reject;
      table.get(0).onsuccess = ({ target: { result: found } }) => {
        try {
          const record = change(found);
          if (record !== found) record ? table.put(record, 0) : table.clear();
          transaction.oncomplete = () => resolve(record);
        } catch {
          transaction.abort();
        }
      };
      // The connection closes only after the transaction has finished.
      opening.result.close();
    };
  });
}

/** Runs `work` under a lock shared by all tabs. */
export const exclusively = (work) => (isShared ? navigator.locks.request(NAME, work) : work());
