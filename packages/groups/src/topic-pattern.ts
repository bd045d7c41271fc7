// Topics by pattern: `*` stands for any characters, `?` for one. Not a regular expression: the cost
// of a match is bounded by the lengths, whatever a client writes.

/** Returns why the pattern is invalid; undefined when it is valid. */
export function topicPatternProblem(pattern: string): string | undefined {
  const wrong = /[^a-zA-Z0-9._\-*?]/.exec(pattern)?.[0];
  if (wrong !== undefined) {
    return `a topic pattern has no ${JSON.stringify(wrong)}: it is not a regular expression, * stands for any characters and ? for one`;
  }
  return pattern === "" ? "a topic pattern has at least one character" : undefined;
}

export function matchesTopicPattern(pattern: string, topic: string): boolean {
  let at = 0;
  /** Behind the last `*`, and where the topic goes on after what that `*` stands for. */
  let behindStar = -1;
  let resumeAt = 0;
  for (let index = 0; index < topic.length;) {
    const expected = pattern[at];
    if (expected === "*") {
      behindStar = ++at;
      resumeAt = index;
    } else if (expected === "?" || expected === topic[index]) {
      at++;
      index++;
    } else if (behindStar >= 0) {
      at = behindStar;
      index = ++resumeAt;
    } else {
      return false;
    }
  }
  while (pattern[at] === "*") {
    at++;
  }
  return at === pattern.length;
}
