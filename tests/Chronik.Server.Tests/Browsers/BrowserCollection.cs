using Chronik.Server.Tests.Api;

namespace Chronik.Server.Tests.Browsers;

/// <summary>All tests with a browser are in one collection, so that they share one Chromium and run one at a time.</summary>
[CollectionDefinition(nameof(BrowserCollection))]
public sealed class BrowserCollection : ICollectionFixture<ConsoleBroker>, ICollectionFixture<Browser>;
