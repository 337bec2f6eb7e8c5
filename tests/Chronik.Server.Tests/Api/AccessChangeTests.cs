using System.Net;
using System.Text;
using System.Text.Json;
using Chronik.Server.Tests.Logins;

namespace Chronik.Server.Tests.Api;

/// <summary>Changes of users, ACLs, quotas and broker settings through the API.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class AccessChangeTests(ConsoleBroker shared) : IAsyncLifetime
{
    private LoginHost _broker = null!;
    private ApiClient _admin = null!;

    [Theory]
    [InlineData("CN=erin,O=a/b", false)]
    [InlineData("..", false)]
    [InlineData("-it's <script>", true)]
    public async Task A_dry_run_changes_nothing_and_its_command_does_the_same_as_the_change(string user, bool usesCommand)
    {
        if (usesCommand && OperatingSystem.IsWindows()) return; // The commands are written for a POSIX shell.
        using SecretFile login = new(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config="
            + "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"admin\" password=\"first\";\n");
        using SecretFile password = new("old-secret");
        string name = Uri.EscapeDataString(user);
        (string users, string rights, string quotas) = ($"users?filter={name}", $"rights?filter={name}", $"quotas?filter={name}");
        await ChangeAsync("POST", "users", new { name = user, password = "old-secret" }, users, "total", "1");
        await ChangeAsync("POST", "rights", new { user, role = "consumer", topic = "a", group = "b", prefix = true }, rights, "total", "3");
        await ChangeAsync("POST", "rights", new { user, role = "producer", topic = "a", deny = true, host = "::1" }, rights, "total", "5");
        string rule = $"principal=User:{name}&permission=ALLOW&operation=READ&type=GROUP&pattern=PREFIXED&name=b&host=*";
        await ChangeAsync("DELETE", $"rights?{rule}", null, rights, "total", "4");
        const string Rate = "rows.0.limits.producer_byte_rate";
        object limit = new { producer_byte_rate = "1MB" };
        await ChangeAsync("PATCH", "quotas", new { user, clientId = "", limits = limit }, quotas, Rate, "1000000");
        object noLimit = new { producer_byte_rate = (int?)null };
        await ChangeAsync("PATCH", "quotas", new { user, clientId = "", limits = noLimit }, quotas, "total", "0");
        JsonElement deletion = await ChangeAsync("DELETE", $"users?name={name}", null, users, "total", "0");
        Assert.Matches("open connections go on.*keeps its 4 ACLs", deletion.Text("warnings"));
        foreach (string change in (string[])["set the SCRAM-SHA-256 password of user", "deleted the SCRAM-SHA-512 password of user"])
            Assert.Contains($"User:admin from 127.0.0.1 {change} {user}", _broker.Log);
        Assert.Contains($"User:admin from 127.0.0.1 deleted the rule ALLOW READ on PREFIXED GROUP:b to User:{user} from *", _broker.Log);
        Assert.DoesNotContain("old-secret", _broker.Log);

        async Task<JsonElement> ChangeAsync(string method, string path, object? body, string read, string field, string after)
        {
            JsonElement plan = await _admin.CallAsync(method, $"{path}{(path.Contains('?') ? '&' : '?')}dry-run=true", body);
            Assert.DoesNotContain("old-secret", plan.GetRawText());
            Assert.NotEqual(after, (await _admin.GetAsync(read)).Text(field));
            string[] secret = path == "users" ? ["--password-file", password.Name] : [];
            if (usesCommand) await ChangeTests.RunAsync(plan.Text("command")!, ["--command-config", login.Name, .. secret]);
            else Assert.DoesNotContain("old-secret", (await _admin.CallAsync(method, path, body)).GetRawText());
            Assert.Equal(after, (await _admin.GetAsync(read)).Text(field));
            return plan;
        }
    }

    [Fact]
    public async Task The_check_names_the_deciding_rule_and_the_review_warns_of_surprises()
    {
        await _admin.CallAsync("POST", "users", new { name = "olga", password = "one" });
        await _admin.CallAsync("POST", "users/password", new { name = "olga", password = "two" });
        using ApiClient olga = new(_broker.Host, "olga:two"), former = new(_broker.Host, "olga:one");
        await former.RefusedAsync(HttpStatusCode.Unauthorized, "GET", "topics");
        await _admin.CallAsync("POST", "rights", new { user = "User:olga", operation = "Alter", cluster = true });
        await olga.CallAsync("POST", "rights", new { user = "olga", role = "producer", topic = "shop.", prefix = true });
        await olga.CallAsync(
            "POST", "rights", new { user = "olga", operation = "write", topic = "shop.x", deny = true, host = "10.0.0.7" });

        const string Check = "rights/check?user=olga&role=producer&topic=shop.x";
        JsonElement anywhere = await _admin.GetAsync(Check);
        Assert.Equal("True PREFIXED", anywhere.Texts("isAllowed", "rows.0.rule.pattern"));
        Assert.Contains("only from 10.0.0.7", anywhere.Text("warnings"));
        Assert.Equal("False DENY", (await _admin.GetAsync($"{Check}&host=10.0.0.7")).Texts("isAllowed", "rows.0.rule.permission"));
        Assert.Equal(
            "No, olga lacks Read on topic shop.x, and Read on group g.",
            (await _admin.GetAsync("rights/check?user=olga&role=consumer&topic=shop.x&group=g")).Text("summary"));
        await olga.RefusedAsync(HttpStatusCode.Forbidden, "GET", Check); // It would show who is a super user.

        const string Own = "principal=User:olga&permission=ALLOW&operation=ALTER&type=CLUSTER&pattern=LITERAL&name=kafka-cluster&host=*";
        foreach ((string method, string path, object? body, string warning) in ((string, string, object?, string)[])
            [
                ("DELETE", $"rights?{Own}&", null, "You lock yourself out"),
                ("DELETE", "users?name=olga&", null, "You lock yourself out"),
                ("POST", "rights?", new { user = "*", operation = "All", cluster = true, deny = true }, "lock yourself out.*to everybody"),
                ("POST", "rights?", new { user = "olgaa", role = "producer", topic = "t" }, "no user olgaa"),
                ("POST", "rights?", new { user = "olga", role = "producer", topic = "shop.x", host = "10.0.0.7" }, "Another ACL wins"),
            ])
            Assert.Matches(warning, (await olga.CallAsync(method, $"{path}dry-run=true", body)).Text("warnings"));

        Assert.Contains("ACLs are off", (await shared.Api.CallAsync("POST", "users?dry-run=true", new { name = "u" })).Text("warnings"));
        Assert.Equal("Yes, u may.", (await shared.Api.GetAsync("rights/check?user=u&role=producer&topic=t")).Text("summary"));
        Assert.Contains("ACLs are off", await shared.Api.RefusedAsync(
            HttpStatusCode.Conflict, "POST", "rights?dry-run=true", new { user = "u", role = "producer", topic = "t" }));
    }

    [Fact]
    public async Task The_check_counts_the_permissions_that_brokers_accept_instead()
    {
        const string Delete = "rights/check?user=janitor&operation=Delete&topic=swept";
        await _admin.CallAsync("POST", "rights", new { user = "janitor", operation = "Delete", cluster = true, host = "10.0.0.8" });
        Assert.Matches("^False .*only from 10.0.0.8", (await _admin.GetAsync(Delete)).Texts("isAllowed", "warnings"));
        Assert.Matches("^True .*deleting only records", (await _admin.GetAsync($"{Delete}&host=10.0.0.8")).Texts("isAllowed", "warnings"));

        await _admin.CallAsync("POST", "rights", new { user = "janitor", operation = "Write", topic = "swept" });
        JsonElement idempotent = await _admin.GetAsync("rights/check?user=janitor&operation=idempotent-write&cluster=true");
        Assert.Equal("True swept", idempotent.Texts("isAllowed", "rows.0.rule.name"));
    }

    [Fact]
    public async Task The_check_knows_networks_and_the_target_of_a_schedule()
    {
        await _admin.CallAsync("POST", "topics", new { name = "now" });
        Dictionary<string, string> settings = new() { ["schedule.target"] = "now" };
        await _admin.CallAsync("POST", "topics", new { name = "later", settings });
        await _admin.CallAsync("POST", "rights", new { user = "tim", role = "producer", topic = "later", host = "2001:db8::/32" });
        JsonElement answer = await _admin.GetAsync("rights/check?user=tim&role=producer&topic=later&host=2001:db8::7");
        Assert.StartsWith("No, tim lacks Write on topic now", answer.Text("summary"));
    }

    [Fact]
    public async Task Settings_change_for_all_brokers_or_one_and_secrets_stay_hidden()
    {
        const string Key = "log.roll.ms";
        Dictionary<string, string?> change = new() { [Key] = "2d" };
        JsonElement plan = await _admin.CallAsync("PATCH", "settings?dry-run=true", change);
        Assert.StartsWith($"chronik cluster config {Key}=2d -b ", plan.Text("command"));
        Assert.Equal("604800000 default", await ReadAsync("settings"));
        Assert.DoesNotContain("changed the settings of all nodes: log.roll", _broker.Log);
        await _admin.CallAsync("PATCH", "settings", change);
        string own = $"settings?node={_broker.Host.Node!.Id}";
        change[Key] = "1h";
        await _admin.CallAsync("PATCH", own, change);
        Assert.Equal(("172800000 cluster", "3600000 broker"), (await ReadAsync("settings"), await ReadAsync(own)));
        Assert.Contains("keep it", (await _admin.CallAsync("PATCH", "settings?dry-run=true", change)).Text("warnings"));
        change[Key] = null;
        await _admin.CallAsync("PATCH", own, change);
        Assert.Equal("172800000 cluster", await ReadAsync(own));
        Assert.Contains("User:admin from 127.0.0.1 changed the settings of all nodes: log.roll.ms from", _broker.Log);
        Assert.DoesNotContain("key-of-tokens", (await _admin.GetAsync(own)).GetRawText());

        async Task<string> ReadAsync(string path) =>
            (await _admin.GetAsync(path)).EnumerateArray().Single(row => row.Text("name") == Key).Texts("value", "source");
    }

    [Fact]
    public async Task A_wrong_request_is_refused_with_its_cause_and_without_its_password()
    {
        foreach ((int status, string method, string path, object? body, string reason) in ((int, string, string, object?, string)[])
            [
                (409, "POST", "users", new { name = "admin", password = "hidden" }, "exists already"),
                (404, "POST", "users/password", new { name = "nobody", password = "hidden" }, "no such user"),
                (400, "POST", "users", new { name = "new" }, "password is missing"),
                (400, "POST", "users", new { name = "new", password = (string[])["hidden"] }, "'password'"),
                (400, "DELETE", "rights?principal=User:admin", null, "permission is missing"),
                (400, "POST", "rights", new { user = "u", role = "consumer", topic = "t" }, "needs a group"),
                (400, "POST", "rights", new { user = "u", operation = "Write", group = "g" }, "no operation Write"),
                (400, "POST", "rights", new { user = "u", role = "producer", topic = "t*" }, "no wildcards"),
                (400, "POST", "rights", new { user = "u", role = "producer", topic = "t", host = "10.1" }, "no IP address"),
                (400, "PATCH", "quotas", new { user = "u", limits = new { producer_byte_rate = "fast" } }, "must be a number"),
                (400, "PATCH", "quotas", new { limits = new { producer_byte_rate = 1 } }, "name a user"),
                (400, "PATCH", "settings", new Dictionary<string, string> { ["ssl.key.password"] = "hidden" }, "needs a restart"),
                (400, "PATCH", "settings?node=", new { colour = "red" }, "node is empty"),
                (404, "GET", "settings?node=77", null, "No node has the id 77"),
            ])
        {
            string refusal = await _admin.RefusedAsync((HttpStatusCode)status, method, path, body);
            Assert.Contains(reason, refusal);
            Assert.DoesNotMatch(@"hidden|System\.|Chronik\.", refusal);
        }

        using StringContent broken = new("""{"name": "new", "password": the-hidden-one}""", Encoding.UTF8, "application/json");
        using HttpResponseMessage answer = await _admin.Http.PostAsync("users", broken);
        Assert.Matches("^(?!.*hidden).*not valid JSON", await answer.Content.ReadAsStringAsync());
    }

    public async Task InitializeAsync()
    {
        _broker = await shared.SecuredAsync();
        _admin = new ApiClient(_broker.Host, "admin:first");
    }

    public Task DisposeAsync()
    {
        _admin.Dispose();
        return Task.CompletedTask;
    }
}
