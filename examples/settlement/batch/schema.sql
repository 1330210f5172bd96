-- The input of the job.
CREATE TABLE merchant (
	id bigint PRIMARY KEY,
	fee bigint NOT NULL CHECK (fee BETWEEN 0 AND 10000) -- hundredths of a percent
);
CREATE TABLE payment (
	id bigint PRIMARY KEY,
	day date NOT NULL,
	merchant bigint NOT NULL REFERENCES merchant,
	amount bigint NOT NULL -- cents
);
CREATE INDEX ON payment (day, merchant);

-- The output: one row per day and merchant, including merchants without payments. fence is the
-- fencing token of the writer.
CREATE TABLE settlement_daily (
	day date NOT NULL,
	merchant bigint NOT NULL REFERENCES merchant,
	payments bigint NOT NULL,
	amount bigint NOT NULL,
	fence bigint NOT NULL CHECK (fence > 0),
	PRIMARY KEY (day, merchant)
);
-- The total of all registered days. Each day is added exactly once.
CREATE TABLE owed (amount bigint NOT NULL);
INSERT INTO owed VALUES (0);

-- The progress of each day.
CREATE TABLE batch_run (
	day date PRIMARY KEY,
	state text NOT NULL CHECK (state IN ('deleting', 'deleted', 'registering', 'registered',
		'failed_deleting', 'failed_registering', 'abandoned')),
	version bigint NOT NULL, -- incremented by every update
	attempt bigint NOT NULL, -- number of lock holders that have worked on the day
	error text, -- the most recent failure
	changed_at timestamptz NOT NULL DEFAULT now()
);
