/** How many milliseconds a test waits for anything. */
export const LIMIT = 30_000;

/** Polls until the answer fits, and returns it. */
export async function until(ask, fits, what = fits) {
  const limit = Date.now() + LIMIT;
  let answer;
  while (Date.now() < limit) {
    answer = await ask();
    if (fits(answer)) return answer;
    await new Promise((later) => setTimeout(later, 50));
  }
  throw new Error(`timed out after ${LIMIT} ms waiting for ${what}; last saw ${JSON.stringify(answer)}`);
}
