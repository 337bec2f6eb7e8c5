using Chronik.Client;
using Mailer;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddChronikClient("chronik").AddQueue<Mail, MailSender>("mails", "mailers");

WebApplication app = builder.Build();
app.MapHealthChecks("/health");

// SendAsync returns when the mail is on disk, so an accepted mail survives a crash.
app.MapPost("/mails", async (Mail mail, IChronikClient chronik) =>
    Results.Accepted(value: await chronik.SendAsync("mails", mail)));

// The broker copies a due reminder to "mails", which appsettings.json names as the schedule's target.
app.MapPut("/reminders/{id}", async (string id, uint minutes, Mail mail, IChronikClient chronik) =>
{
    if (minutes > 30 * 24 * 60) return Results.BadRequest("A reminder waits for at most 30 days."); // See schedule.max.delay.ms.
    DateTimeOffset due = DateTimeOffset.UtcNow.AddMinutes(minutes);
    await chronik.SendAsync("reminders", mail, new SendOptions { DeliverAt = due, ScheduleId = id });
    return Results.Accepted();
});

app.MapDelete("/reminders/{id}", async (string id, IChronikClient chronik) =>
{
    await chronik.CancelAsync("reminders", id);
    return Results.NoContent();
});

app.MapGet("/recipients/{address}", async (string address, IChronikClient chronik) =>
    await chronik.GetAsync<Recipient>("recipients", address) is { HasValue: true } found
        ? Results.Ok(new { found.Value, found.Version })
        : Results.NotFound());

// The caller names the version that it has read, or 0 for a new recipient, so that it overwrites nobody's change.
app.MapPut("/recipients/{address}", async (string address, uint version, Recipient recipient, IChronikClient chronik) =>
{
    try
    {
        return Results.Ok(new { Version = await chronik.PutAsync("recipients", address, recipient, version) });
    }
    catch (VersionConflictException conflict)
    {
        return Results.Conflict(new { Version = conflict.ActualVersion });
    }
});

app.Run();
