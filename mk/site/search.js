// The search library reads a leading dash as "exclude this word", so a search for a flag would list every other page.
// The theme has no setting for that, so this rewrites the flags in each query on its way to the search worker.
{
  // A plain word also matches as a prefix. The boosted copy ranks -off above "offline".
  const searchTerms = (flag) => flag.split("-").filter(Boolean).map((word) => `${word} ${word}^100`).join(" ");
  const QUERY = 2; // SearchMessageType.QUERY in Material for MkDocs 9
  const post = Worker.prototype.postMessage;
  Worker.prototype.postMessage = function (message, ...rest) {
    if (message?.type === QUERY && typeof message.data === "string") {
      message = { ...message, data: message.data.replace(/(?<=^|\s)-[\w-]*/g, searchTerms) };
    }
    return post.call(this, message, ...rest);
  };
}
