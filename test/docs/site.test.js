// Tests the built site in Chromium. Run with: make test-site
const assert = require("node:assert/strict");
const { once } = require("node:events");
const fs = require("node:fs");
const http = require("node:http");
const path = require("node:path");
const { after, afterEach, before, test } = require("node:test");
const { chromium } = require("playwright-core");

const site = path.join(__dirname, "../../build/site");
const contentTypes = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".json": "application/json",
  ".svg": "image/svg+xml" };

// Each query must list a matching page among the first three results.
const searches = {
  "rollback": /\/apply\.html/,
  "high availability": /\/high-availability\.html/,
  "rotate": /\/(certificates|rotate-.*)\.html/,
  "drift": /\/apply\.html/,
  "proxmox": /\/proxmox\.html/,
  "private registry": /\/registries\.html/,
  "custom CA certificate": /\/system\.html/,
  "replace node": /\/nodes\.html/,
  "upgrade kubernetes": /\/upgrade\.html/,
  "flux": /\/flux\.html/,
  "ImagePullBackOff": /\/troubleshooting\.html/,
  "-reinstall": /\/gen-serve\.html/,
  "--dry-run": /\/gen-apply\.html/,
  "-max-unavailable": /\/gen-apply\.html/,
  "-off": /\/gen-remove\.html/,
  "gen kubeconfig -merge": /\/gen-kubeconfig\.html/,
};

const problems = [];
const server = http.createServer(serveFile);
let browser, page, origin;

function serveFile(request, response) {
  const file = path.join(site, new URL(request.url, origin).pathname);
  fs.readFile(file, (error, contents) => {
    if (error) {
      problems.push(error.message);
      response.writeHead(404).end();
      return;
    }
    response.writeHead(200, { "Content-Type": contentTypes[path.extname(file)] ?? "application/octet-stream" }).end(contents);
  });
}

before(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${server.address().port}`;
  browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: ["--disable-gpu", "--disable-quic", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
  });
  page = await browser.newPage({ baseURL: origin, reducedMotion: "reduce" });
  page.setDefaultTimeout(120_000);
  page.on("pageerror", (error) => problems.push(`${page.url()}: ${error.message}`));
  await page.context().route((url) => url.origin !== origin, (route) => {
    problems.push(`${page.url()} loads ${route.request().url()}`);
    return route.abort();
  });
  // The theme draws diagrams into closed shadow roots, which a test cannot inspect.
  await page.addInitScript(() => {
    const attach = Element.prototype.attachShadow;
    Element.prototype.attachShadow = function () {
      return attach.call(this, { mode: "open" });
    };
  });
});

afterEach(() => assert.deepEqual(problems.splice(0), []));

after(async () => {
  server.close();
  await browser?.close();
});

for (const [query, expected] of Object.entries(searches)) {
  test(`a search for "${query}" opens its guide`, async () => {
    await page.goto("/start/install.html");
    await page.getByText("Type to start searching").waitFor({ state: "attached" });
    const input = page.getByRole("textbox", { name: "Search" });
    await input.fill(query);
    await input.press("End"); // the theme searches when a key is released
    const results = page.locator(".md-search-result__item > a:first-child");
    await results.first().waitFor();
    const found = await results.evaluateAll((links) => links.slice(0, 3).map((link) => link.pathname.slice(1)));
    const file = found.find((name) => expected.test(name));
    assert.ok(file, `the first results are ${found}`);
    await results.nth(found.indexOf(file)).click();
    await page.waitForURL(`**/${file}*`);
    assert.match(await page.locator("article.md-content__inner").innerText(), new RegExp(query.split(" ")[0].replace("--", "-"), "i"));
  });
}

const pages = fs.readdirSync(site, { recursive: true }).filter((file) => file.endsWith(".html"));
const read = (file) => fs.readFileSync(path.join(site, file), "utf8");

test("each command in the overview links to its page", () => {
  const [table] = read("reference/generated/commands.html").match(/<table>.*?<\/table>/s);
  const names = [...table.matchAll(/<code>([a-z]+)<\/code>/g)].map((match) => match[1]);
  assert.ok(names.length > 30, `the overview lists only ${names}`);
  for (const name of names) {
    assert.match(table, new RegExp(`href="gen-${name}.html"`));
    assert.match(read(`reference/generated/gen-${name}.html`), new RegExp(`<h1[^>]*>gen ${name}<`));
  }
});

test("shell commands are highlighted", () => {
  assert.match(read("index.html"), /<span class="c1"># runs the tests/);
});

test("no page embeds anything from another host", () => {
  for (const file of pages) {
    assert.deepEqual(read(file).match(/<(?!a )[^<>]* (src|href)="(https?:)?\/\/[^>]*>/g), null, file);
  }
});

test("every diagram is drawn", async () => {
  let total = 0;
  for (const file of pages) {
    const count = read(file).split('class="mermaid"').length - 1;
    if (count === 0) continue;
    await page.goto(`/${file}`);
    await page.locator("div.mermaid svg[aria-roledescription]:not([aria-roledescription=error])").nth(count - 1).waitFor();
    total += count;
  }
  const root = path.join(__dirname, "../..");
  const sources = ["README.md", ...fs.readdirSync(path.join(root, "docs"), { recursive: true }).map((file) => `docs/${file}`)];
  const text = sources.filter((file) => file.endsWith(".md")).map((file) => fs.readFileSync(path.join(root, file), "utf8")).join("");
  assert.equal(total, text.match(/```mermaid/g).length);
});
