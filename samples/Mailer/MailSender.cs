using System.Net.Mail;
using Chronik.Client;
using Chronik.Hosting;

namespace Mailer;

public sealed record Mail(string To, string Subject);

public sealed record Recipient(bool Unsubscribed);

public sealed class MailSender(IChronikClient chronik, ILogger<MailSender> log) : IJobHandler<Mail>
{
    public async Task HandleAsync(Job<Mail> job, CancellationToken cancellationToken)
    {
        Mail mail = job.Value;

        // No retry cures a wrong address, so the mail goes to dlq.mails at once. After other exceptions, the job is tried again.
        if (!MailAddress.TryCreate(mail.To, out _)) throw new RejectRecordException("The address is not valid.");

        Versioned<Recipient>? recipient = await chronik.GetAsync<Recipient>("recipients", mail.To, cancellationToken);
        if (recipient is { HasValue: true, Value.Unsubscribed: true }) return;

        // Call your mail service here. A job can come twice, so pass job.Position as the idempotency key.
        log.LogInformation("Sent {Subject} to {To}", mail.Subject, mail.To);
    }
}
