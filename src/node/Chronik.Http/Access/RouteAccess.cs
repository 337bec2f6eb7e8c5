namespace Chronik.Http;

/// <summary>Who may use a route. <see cref="HttpGuard"/> enforces it, and refuses every request if the audience is not stated.</summary>
internal readonly record struct RouteAccess(HttpAudience Audience, CrossSiteCheck CrossSite = CrossSiteCheck.Strict)
{
    /// <summary>The callers are programs: they may use Confluent's content types, Bearer tokens, and host names without a dot.</summary>
    public bool IsRegistry { get; init; }
}

/// <summary>The callers that a route answers.</summary>
internal enum HttpAudience
{
    /// <summary>The route refuses every caller. This is the default value, so a route cannot be open by mistake.</summary>
    Unstated,

    /// <summary>Every caller, under every host name, without any check. Load balancers and Kubernetes ask like this.</summary>
    Probes,

    /// <summary>Every caller that uses a host name of this node. There is no login.</summary>
    Anybody,

    /// <summary>With chronik.kafka.acls = on, users with permissions on the cluster. Otherwise see <see cref="OperatorLogin"/>.</summary>
    Operators,

    /// <summary>Callers that a Kafka listener would serve. Each request then needs the permissions that it needs there.</summary>
    KafkaClients,

    OperatorsAndClients,
}

/// <summary>Which requests a route refuses if they seem to come from a page of another site.</summary>
internal enum CrossSiteCheck
{
    /// <summary>All but links, before the login. Another site cannot read an answer, but it could keep the node busy.</summary>
    Strict,

    /// <summary>All but GET, after the login.</summary>
    Commands,

    /// <summary>None. Only for routes that change nothing.</summary>
    None,
}
