using System.Net;
using Chronik.Testing;
using Mailer;
using Xunit;

namespace Samples.Tests;

public sealed class MailerTests
{
    [Fact]
    public async Task A_mail_is_sent_or_becomes_a_dead_letter()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await using MailerApp app = new(broker.BootstrapServers);
        using HttpClient http = app.CreateClient();

        await http.PostAsJsonAsync("/mails", new Mail("team@example.com", "Welcome"));
        await http.PostAsJsonAsync("/mails", new Mail("nowhere", "Welcome"));

        Assert.Equal("Sent Welcome to team@example.com", await app.NextSentAsync());
        Assert.Contains("nowhere", Assert.Single(await broker.ReadAsync("dlq.mails", atLeast: 1)).Value);
        Assert.Equal("Healthy", await http.GetStringAsync("/health"));
    }

    [Fact]
    public async Task A_due_reminder_is_queued_unless_it_was_cancelled()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await using MailerApp app = new(broker.BootstrapServers);
        using HttpClient http = app.CreateClient();

        await http.PutAsJsonAsync("/reminders/bill-1?minutes=60", new Mail("team@example.com", "Pay bill 1"));
        await http.PutAsJsonAsync("/reminders/bill-2?minutes=60", new Mail("team@example.com", "Pay bill 2"));
        await http.DeleteAsync("/reminders/bill-1");
        Assert.Empty(await broker.ReadAsync("mails"));

        broker.AdvanceTime(TimeSpan.FromHours(1));
        Assert.Contains("Pay bill 2", Assert.Single(await broker.ReadAsync("mails", atLeast: 1)).Value);
    }

    [Fact]
    public async Task A_change_from_an_old_version_is_a_conflict()
    {
        const string Url = "/recipients/team@example.com";
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await using MailerApp app = new(broker.BootstrapServers);
        using HttpClient http = app.CreateClient();
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync(Url)).StatusCode);

        using HttpResponseMessage first = await http.PutAsJsonAsync($"{Url}?version=0", new Recipient(Unsubscribed: true));
        using HttpResponseMessage second = await http.PutAsJsonAsync($"{Url}?version=0", new Recipient(Unsubscribed: false));

        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.Conflict), (first.StatusCode, second.StatusCode));
        Assert.Equal("""{"version":1}""", await second.Content.ReadAsStringAsync());
        Assert.Equal("""{"value":{"unsubscribed":true},"version":1}""", await http.GetStringAsync(Url));
    }
}
