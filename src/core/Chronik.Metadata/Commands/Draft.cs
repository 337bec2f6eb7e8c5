using Chronik.Model;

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
        Invariant.Require(record.Since <= Image.Level); // Older nodes could not read it.
        Records.Add(record);
    }

    /// <summary>Returns null if the cluster has the given level, otherwise a refusal.</summary>
    /// <param name="what">The feature that needs the level, as the start of a sentence.</param>
    public Refusal? RefuseBelowLevel(int level, string what) => Image.Level >= level
        ? null
        : new Refusal(KafkaError.UnsupportedVersion, $"{what} needs {FeatureLevel.HowToReach(level, Image.Level)}");
}
