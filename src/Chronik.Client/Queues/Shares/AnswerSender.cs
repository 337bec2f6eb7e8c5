using Chronik.Model;

namespace Chronik.Client;

/// <summary>Sends a reader's answers and renewals to its leader, and tells the queue what became of them.</summary>
internal sealed class AnswerSender(ShareConsumer consumer, ShareLeaderReader reader, ShareFetcher fetcher)
{
    private readonly JobLocks _locks = consumer.Jobs.Locks;

    public async Task SendAsync(IReadOnlyList<DueAnswer> due)
    {
        if (!fetcher.IsOpen) await fetcher.FetchAsync(partitions: [], maxRecords: 0, maxWaitMs: 0, answers: []);
        await HandleResultsAsync(due, await fetcher.AcknowledgeAsync([.. due.Select(one => one.Answer)]));
    }

    /// <remarks>
    /// A partition takes all answers of a request or none, so one lost lock fails them all. They are then sent again in halves, until the
    /// answer with the lost lock is alone.
    /// </remarks>
    public async Task HandleResultsAsync(IReadOnlyList<DueAnswer> due, Dictionary<int, AnswerError> errors)
    {
        foreach (IGrouping<int, DueAnswer> answers in due.GroupBy(one => one.Answer.Partition))
        {
            (KafkaError error, string? message) = errors.GetValueOrDefault(answers.Key);
            switch (error)
            {
                case KafkaError.None:
                    foreach (DueAnswer one in answers) _locks.OnAnswerAccepted(reader, one.Job, one.Answer.Type, fetcher.LockTime);
                    break;
                case KafkaError.InvalidRecordState when answers.Count() > 1:
                    foreach (DueAnswer[] half in answers.Chunk((answers.Count() + 1) / 2)) await SendAsync(half);
                    break;
                case KafkaError.InvalidRecordState:
                    OnRefused(answers.First(), message);
                    break;
                default:
                    OnLeaderRefused(answers, error);
                    break;
            }
        }
    }

    private void OnLeaderRefused(IGrouping<int, DueAnswer> answers, KafkaError error)
    {
        if (!error.IsRetriable())
            foreach (DueAnswer one in answers) _locks.OnLockLost(reader, one.Job);
        _locks.OnLeaderLost(reader, answers.Key);
        consumer.FindLeaders();
        if (!error.IsRetriable() || answers.Any(one => !one.Job.Lock.IsMovable))
            consumer.Warn($"{consumer.NameOf(answers.Key)} has refused answers ({error}), so their records may come again");
    }

    private void OnRefused(DueAnswer due, string? message)
    {
        // Kafka and Chronik have one error for both causes. Only its text tells them apart.
        bool forbidsRenewal = due.Answer.Type == JobAnswer.Renew && message?.Contains("renew", StringComparison.OrdinalIgnoreCase) == true;
        if (forbidsRenewal) _locks.StopRenewing(due.Job);
        else _locks.OnLockLost(reader, due.Job);
        if (due.IsRepeated) return;
        string cause = forbidsRenewal ? "the group has share.renew.acknowledge.enable=false" : "its lock is lost";
        consumer.Warn($"{consumer.NameOf(due.Answer.Partition)}: the record at offset {due.Answer.Offset} may come again: {cause}");
    }
}
