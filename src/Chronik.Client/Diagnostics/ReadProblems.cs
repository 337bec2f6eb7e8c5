using Chronik.Model;

namespace Chronik.Client;

/// <summary>Hears of a reader's problems, on any thread. The reader always tries again, so the listener decides when to stop it.</summary>
internal interface IReadProblems
{
    void Warn(string problem);

    void Report(Exception failure);
}

/// <summary>Logs the failures of a reader that tries again, and passes on those that no retry cures. Thread-safe.</summary>
/// <param name="group">Null for a reader without one.</param>
internal sealed class ReadProblems(string topic, string? group, Action<string> warn, Action<Exception> fail) : IReadProblems
{
    private readonly LogLimiter _limiter = new(TimeProvider.System, TimeSpan.FromSeconds(20));

    public void Warn(string problem) => warn(problem);

    public void Report(Exception failure)
    {
        // An application may start before its topic exists. Kafka may answer with an unknown error while it deletes a topic.
        bool isTemporary = failure.IsRetriable()
            || failure is ClientException { Error: KafkaError.UnknownTopicOrPartition or KafkaError.UnknownServerError };
        if (!_limiter.Allows(subject: isTemporary)) return;
        string inGroup = group is null ? "" : $" in the group {group}";
        if (isTemporary) warn($"{topic} cannot be read{inGroup} at the moment, trying again: {failure.Message}");
        else fail(failure);
    }
}
