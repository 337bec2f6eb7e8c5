using System.Diagnostics;
using Chronik.Testing;
using Mailer;
using Xunit;

namespace Samples.Tests;

/// <summary>Runs the Mailer on three nodes with TLS, SCRAM and the ACLs of its README.</summary>
[Trait("Tier", "2")]
public sealed class MailerClusterTests : IDisposable
{
    private const string To = "team@example.com";

    private readonly string _folder = Directory.CreateTempSubdirectory("mailer-").FullName;

    [Fact]
    public async Task Each_accepted_mail_is_sent_although_a_leader_is_killed()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(3, options =>
        {
            options.Tls = true;
            options.Users["admin"] = "admin-secret";
            options.Users["mailer"] = "mailer-secret";
            options.SuperUsers.Add("admin");
        });
        string authority = Path.Combine(_folder, "authority.pem");
        await File.WriteAllTextAsync(authority, cluster.CaPem);
        await AllowAsInReadmeAsync(cluster);
        await using MailerApp app = new($"{cluster.BootstrapServers};Tls=true;CaFile={authority};User=mailer;Password=mailer-secret");
        using HttpClient http = app.CreateClient();
        Assert.Equal(await PostAsync(http, "Welcome"), await app.NextSentAsync());
        await BecomesHealthyAsync(http);

        int leader = await cluster.LeaderOfAsync("mails");
        TaskCompletionSource killed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<List<string>[]> posted = Task.WhenAll(Enumerable.Range(0, 4).Select(caller => KeepPostingAsync(http, caller, killed.Task)));
        HashSet<string> sent = [await app.NextSentAsync()];
        await cluster.LoseNodeAsync(leader);
        killed.SetResult();

        string[] accepted = [.. (await posted).SelectMany(lines => lines)];
        while (!sent.IsSupersetOf(accepted)) sent.Add(await app.NextSentAsync());
        Assert.Equal(1 + accepted.Length, (await cluster.ReadAsync("mails")).Count); // No retry has written a mail twice.
        await UseOtherPermissionsAsync(http, cluster);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Returns the line that the worker must log.</summary>
    private static async Task<string> PostAsync(HttpClient http, string subject)
    {
        await AssertSucceedsAsync(http.PostAsJsonAsync("/mails", new Mail(To, subject)));
        return $"Sent {subject} to {To}";
    }

    private static async Task<List<string>> KeepPostingAsync(HttpClient http, int caller, Task killed)
    {
        const int MailsAfterKill = 25;
        List<string> accepted = [];
        while (!killed.IsCompleted) accepted.Add(await PostAsync(http, $"early-{caller}-{accepted.Count}"));
        for (int i = 0; i < MailsAfterKill; i++) accepted.Add(await PostAsync(http, $"late-{caller}-{i}"));
        return accepted;
    }

    private static async Task UseOtherPermissionsAsync(HttpClient http, ChronikCluster cluster)
    {
        await AssertSucceedsAsync(http.PutAsJsonAsync($"/recipients/{To}?version=0", new Recipient(Unsubscribed: true)));
        await AssertSucceedsAsync(http.GetAsync($"/recipients/{To}"));
        await AssertSucceedsAsync(http.DeleteAsync("/reminders/bill-1"));
        await AssertSucceedsAsync(http.PutAsJsonAsync("/reminders/bill-2?minutes=0", new Mail("nowhere", "Pay")));
        Assert.Contains("nowhere", Assert.Single(await cluster.ReadAsync("dlq.mails", atLeast: 1)).Value);
    }

    /// <summary>A worker that has joined slowly may handle its first job before the health check learns of it.</summary>
    private static async Task BecomesHealthyAsync(HttpClient http)
    {
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(90));
        while (!(await http.GetAsync("/health", limit.Token)).IsSuccessStatusCode) await Task.Delay(100, limit.Token);
    }

    private static async Task AssertSucceedsAsync(Task<HttpResponseMessage> call)
    {
        using HttpResponseMessage answer = await call;
        Assert.True(answer.IsSuccessStatusCode, $"{answer.StatusCode}: {await answer.Content.ReadAsStringAsync()}");
    }

    private async Task AllowAsInReadmeAsync(ChronikCluster cluster)
    {
        await File.WriteAllTextAsync(Path.Combine(_folder, "admin.properties"), """
            security.protocol=SASL_SSL
            ssl.truststore.location=authority.pem
            sasl.mechanism=SCRAM-SHA-512
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="admin-secret";
            """);
        string[] readme = await File.ReadAllLinesAsync(Path.Combine(AppContext.BaseDirectory, "Mailer.txt"));
        foreach (string command in readme.Where(line => line.StartsWith("chronik acl ", StringComparison.Ordinal)))
            await RunChronikAsync([.. command.Split(' ')[1..], "-b", cluster.BootstrapServers, "--command-config", "admin.properties"]);
    }

    private async Task RunChronikAsync(string[] arguments)
    {
        string program = Path.Combine(AppContext.BaseDirectory, "chronik.dll");
        using Process process = Process.Start(new ProcessStartInfo("dotnet", [program, .. arguments])
        {
            WorkingDirectory = _folder,
            RedirectStandardError = true,
            Environment = { ["CHRONIK_PROFILES"] = _folder, ["CHRONIK_PROFILE"] = null }, // Hides the developer's own profiles.
        })!;
        string errors = await process.StandardError.ReadToEndAsync(); // The command has a timeout of its own.
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, errors);
    }
}
