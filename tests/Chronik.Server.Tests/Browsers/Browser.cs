using System.Collections.Concurrent;
using Microsoft.Playwright;

namespace Chronik.Server.Tests.Browsers;

/// <summary>A headless Chromium. It starts when a test first opens a tab.</summary>
public sealed class Browser : IAsyncLifetime
{
    private IPlaywright? _playwright;
    private IBrowser? _browser;

    /// <param name="path">Below the address, such as #/topics.</param>
    internal async Task<Tab> OpenAsync(Uri address, string path, (string User, string Password)? login = null)
    {
        _playwright ??= await Playwright.CreateAsync();
        _browser ??= await _playwright.Chromium.LaunchAsync(new() { ExecutablePath = Chromium.Path, Args = ["--disable-gpu"] });
        IBrowserContext context = await _browser.NewContextAsync(new()
        {
            HttpCredentials = login is var (user, password) ? new() { Username = user, Password = password } : null,
            TimezoneId = "Asia/Kolkata", // UTC+05:30 all year.
            ReducedMotion = ReducedMotion.Reduce,
        });
        context.SetDefaultTimeout((float)Eventually.Timeout.TotalMilliseconds / 2);
        Tab tab = new(await context.NewPageAsync());
        await tab.Page.GotoAsync($"{address}{path}");
        return tab;
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_browser is not null) await _browser.DisposeAsync();
        _playwright?.Dispose();
    }
}

/// <summary>A tab with the console. Closing it fails if a script has failed, or if the page has broken its own policy.</summary>
internal sealed class Tab : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _failures = new();
    private readonly ConcurrentQueue<string> _requests = new(); // Those that did not succeed, with the reason.
    private int _temporary; // How many of them are worth another try.

    public Tab(IPage page)
    {
        Page = page;
        page.PageError += (_, error) => _failures.Enqueue(error);
        page.Dialog += (_, dialog) => _failures.Enqueue($"a script has opened a dialog: {dialog.Message}");
        page.RequestFailed += (_, request) => Note(request, request.Failure!, request.Failure != "net::ERR_ABORTED");
        page.Response += (_, answer) =>
        {
            if (answer.Status >= 400) Note(answer.Request, $"{answer.Status}", answer.Status == 503);
        };
        page.Console += (_, line) =>
        {
            if (line.Type == "error" && !line.Text.StartsWith("Failed to load resource", StringComparison.Ordinal))
                _failures.Enqueue(line.Text);
        };
    }

    public IPage Page { get; }

    /// <summary>Goes to another address of the console, without loading the page again.</summary>
    public Task GoAsync(string address) => Page.EvaluateAsync("address => { location.hash = address; }", address);

    public Task ClickAsync(string name) => Control(name).ClickAsync();

    /// <summary>Goes to the second step of a change, and waits for its plan. Tries again after a 503 or a network error.</summary>
    public async Task ReviewAsync(string plan)
    {
        for (int attempt = 0; attempt < 3; attempt++)
        {
            int before = _temporary;
            await Control("Review").PressAsync("Enter");
            await UntilAsync("() => !!document.querySelector('dialog[open] [aria-busy=false] :is(#plan, [role=alert])')");
            if (_temporary == before || await Page.Locator("#plan").IsVisibleAsync()) break;
        }

        await ShowsAsync(plan);
    }

    /// <summary>The visible field whose label begins with a text.</summary>
    public ILocator Field(string label) => Page.GetByLabel(new System.Text.RegularExpressions.Regex($"^{label}")).And(
        Page.Locator("input:visible, textarea:visible, select:visible")).Last;

    /// <summary>Presses keys, one after the other.</summary>
    public async Task PressAsync(params string[] keys)
    {
        foreach (string key in keys) await Page.Keyboard.PressAsync(key);
    }

    /// <summary>Waits until the page shows all these texts.</summary>
    public Task ShowsAsync(params string[] texts) =>
        UntilAsync("texts => texts.every(text => document.body.innerText.includes(text))", texts);

    /// <summary>Waits until a function of the page returns true. A failure has the text of the page.</summary>
    public async Task UntilAsync(string condition, params string[] argument)
    {
        try
        {
            await Eventually.TrueAsync(() => Page.EvaluateAsync<bool>(condition, argument));
        }
        catch (TimeoutException)
        {
            string shown = await Page.Locator("body, dialog[open]").Last.InnerTextAsync();
            Assert.Fail($"{condition} {string.Join(" | ", argument)}\nfailed: {string.Join(", ", _requests.TakeLast(4))}\n{shown}");
        }
    }

    /// <summary>What axe-core finds in the current view, and whether it is too wide: on a phone in dark, and in light.</summary>
    public async Task<IReadOnlyList<string>> FindingsAsync()
    {
        if (!await Page.EvaluateAsync<bool>("() => 'axe' in window")) await Page.EvaluateAsync(await File.ReadAllTextAsync(Chromium.Axe!));
        await UntilAsync("() => !document.querySelector('.loading')");
        List<string> findings = [];
        foreach ((int width, ColorScheme colors) in ((int, ColorScheme)[])[(390, ColorScheme.Dark), (1280, ColorScheme.Light)])
        {
            await Page.SetViewportSizeAsync(width, 800);
            await Page.EmulateMediaAsync(new() { ColorScheme = colors });
            findings.AddRange((await Page.EvaluateAsync<string[]>("""
                async () => [
                  ...(await axe.run({ resultTypes: ['violations'], preload: false })).violations
                    .flatMap(rule => rule.nodes.map(node => `${rule.id}: ${node.html.slice(0, 150)} ${node.failureSummary}`)),
                  ...[...document.querySelectorAll('html, dialog')].filter(one => one.scrollWidth > one.clientWidth).map(_ => 'too wide'),
                ]
                """)).Select(finding => $"{new Uri(Page.Url).Fragment} at {width} px: {finding}"));
        }

        return findings;
    }

    public async ValueTask DisposeAsync()
    {
        await Page.Context.DisposeAsync();
        Assert.Empty(_failures);
    }

    /// <summary>The button or the link with this name. While dialogs are open, only the last one counts.</summary>
    private ILocator Control(string name)
    {
        ILocator place = Page.Locator("body, dialog[open]").Last;
        LocatorGetByRoleOptions named = new() { Name = name, Exact = true };
        return place.GetByRole(AriaRole.Button, named).Or(place.GetByRole(AriaRole.Link, named)).Last;
    }

    private void Note(IRequest request, string reason, bool isTemporary)
    {
        _requests.Enqueue($"{new Uri(request.Url).AbsolutePath} {reason}");
        if (isTemporary) Interlocked.Increment(ref _temporary);
    }
}
