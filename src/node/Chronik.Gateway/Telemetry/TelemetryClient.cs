using System.Globalization;
using System.Net;
using Chronik.Gateway.Network;
using Chronik.Metadata;

namespace Chronik.Gateway.Telemetry;

/// <summary>A client that sends metrics.</summary>
/// <param name="Instance">Identifies it as long as it runs, on all brokers.</param>
/// <param name="Properties">The values of the properties in <see cref="ClientMatch"/>.</param>
internal sealed record TelemetryClient(Guid Instance, string ClientId, IReadOnlyDictionary<string, string> Properties)
{
    public static TelemetryClient Of(Guid instance, Request request)
    {
        KafkaConnection connection = request.Connection;
        IPEndPoint? remote = connection.Remote as IPEndPoint;
        string clientId = request.ClientId ?? "";
        return new TelemetryClient(instance, clientId, new Dictionary<string, string>
        {
            [ClientMatch.ClientId] = clientId,
            [ClientMatch.InstanceId] = Base64Of(instance),
            [ClientMatch.SoftwareName] = connection.Software.Name,
            [ClientMatch.SoftwareVersion] = connection.Software.Version,
            [ClientMatch.SourceAddress] = connection.Client.Host,
            [ClientMatch.SourcePort] = remote?.Port.ToString(CultureInfo.InvariantCulture) ?? "",
        });
    }

    /// <summary>An id as Kafka's clients show it.</summary>
    private static string Base64Of(Guid id) =>
        Convert.ToBase64String(id.ToByteArray(bigEndian: true)).TrimEnd('=').Replace('+', '-').Replace('/', '_');
}
