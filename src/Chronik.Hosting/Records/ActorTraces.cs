using System.Diagnostics;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>The source of this package's spans. Applications name it in AddSource.</summary>
internal static class ActorTraces
{
    private static readonly ActivitySource Source = new("Chronik.Hosting");

    public static ActivityContext Current => Source.HasListeners() ? Activity.Current?.Context ?? default : default;

    public static Traces Of(string servers, string topic, string? group = null) => new(Source, servers, topic, group);
}
