const assert = require("node:assert");
const { setTimeout } = require("node:timers/promises");
const { Client } = require("pg");

(async () => {
  const client = new Client();
  await client.connect();
  for (let number = 0; ; number++) {
    if (number % 2) await client.query("begin");
    const answer = await client.query(process.env.STATEMENT, [number]);
    assert.deepStrictEqual(Object.values(answer.rows[0]), [number]);
    if (number % 2) await client.query("commit");
    console.log(number);
    await setTimeout(30);
  }
})();
