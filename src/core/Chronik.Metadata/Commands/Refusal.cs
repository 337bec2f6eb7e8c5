using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The error and the reason with which an item of a command is refused.</summary>
internal sealed record Refusal(KafkaError Error, string Message)
{
    public ItemResult ToResult() => new(Error, Message);
}
