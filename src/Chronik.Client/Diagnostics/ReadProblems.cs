using Chronik.Model;

namespace Chronik.Client;

/// <summary>Logs the failures of a reader that tries again, and passes on those that no retry cures. Thread-safe.</summary>
/// <param name="group">Null for a reader without one.</param>
internal sealed class ReadProblems(string topic, string? group, Action<string> warn, Action<Exception> fail)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(20);

    private readonly Lock _lock = new();
    private Deadline _nextWarning;
    private Deadline _nextFailure;

    public void Warn(string problem) => warn(problem);

    public void Report(Exception failure)
    {
        // An application may start before its topic exists. Kafka may answer with an unknown error while it deletes a topic.
        bool isTemporary = failure.IsRetriable()
            || failure is ClientException { Error: KafkaError.UnknownTopicOrPartition or KafkaError.UnknownServerError };
        lock (_lock)
        {
            ref Deadline next = ref isTemporary ? ref _nextWarning : ref _nextFailure;
            if (!next.HasPassed) return;
            next = Deadline.In(Interval);
        }

        string inGroup = group is null ? "" : $" in the group {group}";
        if (isTemporary) warn($"{topic} cannot be read{inGroup} at the moment, trying again: {failure.Message}");
        else fail(failure);
    }
}
