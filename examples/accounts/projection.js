// Projects the entries into the table `balances`, which answers questions about all accounts.

/** Runs until the client closes. Several servers share the partitions. */
export function project(client, balances) {
  const consumer = client.consumer({ topics: "accounts", group: "balances" });
  return consumer.run(async (record) => {
    // An entry may arrive again after a crash, so each row has the offset of its last one.
    await balances.update(record.keyText(), (row = { cents: 0, offset: -1 }) =>
      record.offset > row.offset
        ? { cents: row.cents + record.json().cents, offset: record.offset }
        : row,
    );
  });
}
