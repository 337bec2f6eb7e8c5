using System.Collections.Concurrent;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Logins;

namespace Chronik.Server.Tests.Browsers;

/// <summary>Users, ACLs, quotas and broker settings in a browser.</summary>
[Collection(nameof(BrowserCollection))]
public sealed class AccessBrowserTests(ConsoleBroker shared, Browser browser)
{
    private const string User = "CN=<img src=x>,O=a/b";

    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task An_application_gets_access_to_one_topic_and_the_check_says_what_it_lacks()
    {
        LoginHost broker = await shared.SecuredAsync();
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/rights?filter=img", ("admin", "first"));
        ConcurrentQueue<string> sent = new();
        tab.Page.Request += (_, request) => sent.Enqueue($"{request.Url} {request.PostData}");

        await FillAsync(tab, "Create user", ("Name", User), ("Password", "its-secret"), ("Repeat", "another"));
        await tab.ReviewAsync("The two passwords differ.");
        Assert.Equal("password", await tab.Field("Password").GetAttributeAsync("type"));
        await tab.Field("Repeat").FillAsync("its-secret");
        await tab.ReviewAsync($"chronik user create '{User}'");
        Assert.DoesNotContain(sent, request => request.Contains("its-secret", StringComparison.Ordinal));
        await tab.ClickAsync("Create");
        await FillAsync(tab, $"Add ACLs for {User}", ("Topic", "orders"));
        await FinishAsync(tab, "Write, Describe, Create on topic orders", "Add", "3 rules");
        await tab.ClickAsync("Check access");
        await tab.Field("Access").SelectOptionAsync("consumer");
        await FillAsync(tab, null, ("User", User), ("Topic", "orders"), ("Group", "billing"));
        await tab.ClickAsync("Check");
        await tab.ShowsAsync("lacks Read on topic orders, and Read on group billing", "By the ACL: allow");
        Assert.Equal(0, await tab.Page.Locator("main img").CountAsync());
        Assert.Empty(await tab.FindingsAsync());
    }

    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "3")]
    public async Task Passwords_quotas_and_settings_change_and_ACLs_and_users_are_deleted()
    {
        const string Name = "../<script>";
        LoginHost broker = await shared.SecuredAsync();
        using ApiClient admin = new(broker.Host, "admin:first");
        await broker.AddUserAsync(Name, "former");
        await admin.CallAsync("POST", "rights", new { user = Name, role = "producer", topic = "orders" });
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/rights?filter=../", ("admin", "first"));
        List<string> findings = [];
        foreach (string button in (string[])["Create user", "Add ACLs", "Set quota"])
        {
            await tab.ClickAsync(button);
            findings.AddRange(await tab.FindingsAsync());
            await tab.PressAsync("Escape");
        }

        await FillAsync(tab, "Set quota", ("User", Name), ("Produce", "1MiB"));
        await FinishAsync(tab, "from none to 1 MiB/s", "Set", "producer_byte_rate 1 MiB/s");
        await FillAsync(tab, $"Change the quota of user {Name}", ("Produce", ""), ("Consume", "2MiB"));
        await FinishAsync(tab, "from 1 MiB/s to none", "Change", "consumer_byte_rate 2 MiB/s");
        findings.AddRange(await tab.FindingsAsync());
        await FillAsync(tab, $"New password for {Name}", ("Password", "next"), ("Repeat", "next"));
        await FinishAsync(tab, "chronik user password", "Change", "has a new password.");
        await DeleteAsync(tab, $"Delete the ACL allow create on orders for User:{Name}", "2 rules");
        await DeleteAsync(tab, $"Delete the quota of user {Name}", "No quota matches.");
        await FillAsync(tab, $"Delete the user {Name}", ("Type the name", Name));
        await tab.ClickAsync("Delete");
        await tab.ShowsAsync("No user matches.");

        await tab.GoAsync("#/nodes");
        await FillAsync(tab, "Change log.retention.ms", ("Value", "3d"));
        await FinishAsync(tab, "chronik cluster config log.retention.ms=3d", "Change", "259200000 (3 days)");
        await tab.Field("Settings of").SelectOptionAsync($"{broker.Host.Node!.Id}");
        await tab.ShowsAsync("delegation.token.secret.key", "needs a restart");
        findings.AddRange(await tab.FindingsAsync());
        Assert.True(findings.Count == 0, string.Join('\n', findings));
    }

    [ChromiumFact]
    [Trait("Tier", "2")]
    public async Task A_user_who_may_only_look_gets_no_buttons()
    {
        LoginHost broker = await shared.SecuredAsync();
        using ApiClient admin = new(broker.Host, "admin:first");
        await broker.AddUserAsync("viewer", "looks");
        await admin.CallAsync("PATCH", "quotas", new { user = "viewer", limits = new { consumer_byte_rate = "1GB" } });
        foreach (string operation in (string[])["Describe", "DescribeConfigs"])
            await admin.CallAsync("POST", "rights", new { user = "viewer", operation, cluster = true });
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/rights?filter=viewer", ("viewer", "looks"));
        await tab.ShowsAsync("describe configs", "2 rules", "consumer_byte_rate");
        Assert.Equal(["Check access"], await tab.Page.Locator("main button").AllTextContentsAsync());
        await tab.GoAsync("#/nodes");
        await tab.ShowsAsync("log.retention.ms");
        Assert.Equal(0, await tab.Page.Locator("[aria-label='Broker settings'] button").CountAsync());
    }

    private static async Task FillAsync(Tab tab, string? button, params (string Label, string Value)[] fields)
    {
        if (button is not null) await tab.ClickAsync(button);
        foreach ((string label, string value) in fields) await tab.Field(label).FillAsync(value);
    }

    private static async Task FinishAsync(Tab tab, string plan, string verb, string done)
    {
        await tab.ReviewAsync(plan);
        await tab.ClickAsync(verb);
        await tab.ShowsAsync(done);
    }

    private static async Task DeleteAsync(Tab tab, string button, string done)
    {
        await tab.ClickAsync(button);
        await tab.ClickAsync("Delete");
        await tab.ShowsAsync(done);
    }
}
