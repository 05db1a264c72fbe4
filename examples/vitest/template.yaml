Parameters:
  Stage:
    Type: String
    Default: test
Resources:
  Ships:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub ships-${Stage}
      BillingMode: PAY_PER_REQUEST
      KeySchema:
        - {AttributeName: id, KeyType: HASH}
      AttributeDefinitions:
        - {AttributeName: id, AttributeType: S}
