namespace Chronik.Metadata;

/// <summary>The metadata image while a command is decided: it includes the records so far.</summary>
internal sealed class Draft(MetadataImage image, DecisionContext context)
{
    public MetadataImage Image { get; private set; } = image;

    public DecisionContext Context { get; } = context;

    public List<MetadataRecord> Records { get; } = [];

    /// <summary>Whether a broker is down, unreachable or about to stop.</summary>
    public bool IsAway(BrokerImage broker) => !broker.IsLive || Context.IsAway(broker.Id);

    public void Add(MetadataRecord record)
    {
        Image = Image.Apply(record);
        Records.Add(record);
    }
}
