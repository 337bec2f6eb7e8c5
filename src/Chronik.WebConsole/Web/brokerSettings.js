// The settings of the brokers.

export const BrokerSettings = () => null;
